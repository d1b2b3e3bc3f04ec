/** Numbers: how busy the whole ring is, second by second. */
import { find } from "./element.js";
import { Plot } from "./plot.js";

/** @typedef {import("./ring.js").Numbers} Numbers */

/** How often the plots get a new sample, in milliseconds. */
const tickMs = 1000;

/** After this time without numbers from any server, the plots show no current value, in milliseconds. */
const silentMs = 5000;

/** Adds up the numbers of all servers. */
export class NumbersPanel {
  #requests = new Plot(find("plot-requests", HTMLElement), formatRate);
  #puts = new Plot(find("plot-puts", HTMLElement), formatRate);
  #latency = new Plot(find("plot-latency", HTMLElement), formatMilliseconds);
  #sum = { requests: 0, puts: 0, latency: 0 };
  #hasNews = false;
  /** When the plots got their last sample, in milliseconds of `performance.now()`. */
  #plottedAt = 0;

  constructor() {
    setInterval(() => this.#tick(), tickMs);
  }

  /**
   * @param {Numbers} numbers
   * @param {Numbers | undefined} previous the previous numbers of the same server
   */
  handle(numbers, previous) {
    if (previous === undefined) return;
    this.#hasNews = true;
    // A lower counter means that the server was restarted.
    this.#sum.requests += Math.max(0, numbers.requests - previous.requests);
    this.#sum.puts += Math.max(0, numbers.puts - previous.puts);
    this.#sum.latency = Math.max(this.#sum.latency, numbers.latencyMs?.p99 ?? 0);
  }

  #tick() {
    const now = performance.now();
    if (!this.#hasNews) {
      if (now - this.#plottedAt < silentMs) return;
      for (const plot of [this.#requests, this.#puts, this.#latency]) plot.clearValue();
      return;
    }
    this.#plottedAt = now;
    this.#requests.add(this.#sum.requests);
    this.#puts.add(this.#sum.puts);
    this.#latency.add(this.#sum.latency);
    this.#sum = { requests: 0, puts: 0, latency: 0 };
    this.#hasNews = false;
  }
}

/** @param {number} value */
function formatRate(value) {
  return `${value.toLocaleString("en")} /s`;
}

/** @param {number} value */
function formatMilliseconds(value) {
  return `${value < 1 ? value.toFixed(2) : value < 10 ? value.toFixed(1) : Math.round(value).toLocaleString("en")} ms`;
}
