/** Reads a stream of chunks as one text. */

/**
 * Decodes chunks, by default as UTF-8. They are copied into one buffer: a string or an array for each would take many
 * times their size if a client sends single bytes.
 */
export async function joinText(
  chunks: AsyncIterable<Uint8Array>,
  decode = (bytes: Uint8Array) => new TextDecoder().decode(bytes),
): Promise<string> {
  let [bytes, length] = [new Uint8Array(0), 0];
  try {
    for await (const chunk of chunks) {
      const end = length + chunk.length;
      // `transfer` frees the smaller buffer at once.
      if (end > bytes.length) bytes = new Uint8Array(bytes.buffer.transfer(Math.max(end, 2 * length)));
      bytes.set(chunk, length);
      length = end;
    }
    return decode(bytes.subarray(0, length));
  } finally {
    // The garbage collector would let many such buffers pile up.
    bytes.buffer.transfer(0);
  }
}
