import { Readable } from "node:stream";
import { assertEquals } from "@std/assert";
import type { WebRequest } from "../../../lib/web/http/request.ts";
import { interimMs, interimRepliesMax, keepWaiting } from "../../../lib/features/s3/interim_replies.ts";
import { TestClock } from "../../support/test_clock.ts";

const aws = "aws-cli/1.45.11 Python/3.11.7 botocore/1.43.11";
const aws2 = "aws-cli/2.36.47 md/awscrt#0.29.1 ua/2.1 os/linux#6.1 lang/python#3.12.15";

for (
  const { client, agent, complete, replies } of [
    { client: "aws", agent: aws, complete: true, replies: 2 },
    { client: "aws 2", agent: aws2, complete: true, replies: 2 },
    { client: "aws, while it still sends", agent: aws, complete: false, replies: 0 },
    { client: "rclone", agent: "rclone/v1.60.1", complete: true, replies: 0 },
  ]
) {
  Deno.test(`a slow write sends ${replies} interim replies to ${client}, and none after its answer`, () => {
    using clock = new TestClock();
    let count = 0;
    const request = { headers: { "user-agent": agent }, complete, sendContinue: () => count++ };
    const waiting = keepWaiting(Object.assign(new Readable(), request) as unknown as WebRequest);
    clock.advance(interimMs);
    clock.advance(interimMs);
    waiting?.[Symbol.dispose]();
    clock.advance(interimMs);
    assertEquals(count, replies);
  });
}

Deno.test("a write that takes hours sends no more interim replies than Python accepts", () => {
  using clock = new TestClock();
  let count = 0;
  const request = { headers: { "user-agent": aws2 }, complete: true, sendContinue: () => count++ };
  using _ = keepWaiting(Object.assign(new Readable(), request) as unknown as WebRequest);
  for (let turn = 0; turn < 200; turn++) clock.advance(interimMs);
  assertEquals([count, interimRepliesMax], [98, 98]);
});
