/** Records what the clients in this process send. */
import { RingClient } from "../../lib/client/client.ts";
import { Pipeline } from "../../lib/client/pipeline.ts";

/** The messages and connections since it was created. */
export class Wire implements Disposable {
  /** The types of the requests. A PUT to the staging area is a `STAGE`. */
  readonly messages: string[] = [];
  connections = 0;
  readonly #connect = RingClient.connect;
  readonly #ask = Pipeline.prototype.ask;

  constructor() {
    const [{ messages }, ask] = [this, this.#ask];
    RingClient.connect = (address, options) => {
      this.connections++;
      return this.#connect(address, options);
    };
    Pipeline.prototype.ask = function (request, upload) {
      messages.push("beside" in request ? "STAGE" : request.type);
      return ask.call(this, request, upload);
    };
  }

  [Symbol.dispose](): void {
    RingClient.connect = this.#connect;
    Pipeline.prototype.ask = this.#ask;
  }
}
