/** A worker that judges one share of the frames. */
import { AllocationMeter } from "./decoder_oracle.ts";
import { type DecoderRun, runDecoder } from "./decoder_run.ts";

declare const self: { onmessage: (event: MessageEvent<DecoderRun>) => void; postMessage: (message: unknown) => void };

self.onmessage = ({ data }) => {
  // Most frames are refused with an error, and collecting its stack trace takes longer than refusing the frame.
  Error.stackTraceLimit = 0;
  using meter = new AllocationMeter();
  self.postMessage(runDecoder(data, meter));
};
