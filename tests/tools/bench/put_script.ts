/** A `wrk` script that puts files of 1 KiB under a thousand names, each time with new content. */
export const putScript = `
local count = 0
local rest = string.rep("x", 1012)
request = function()
  count = count + 1
  local body = string.format("%012d", count) .. rest
  return wrk.format("PUT", "/put-" .. count % 1000, nil, body)
end
`;
