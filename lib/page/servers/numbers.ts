/** Numbers: how busy the whole ring is, second by second. */
import { find, setAttributes, setText, shape } from "../shared/element.ts";
import type { Numbers } from "./ring.ts";

/** How often the plots get a new sample, in milliseconds. */
const tickMs = 1000;

/** After this time without numbers from any server, the plots show no current value, in milliseconds. */
const silentMs = 5000;

/** How many samples are kept. There is one for each second. */
const samplesMax = 180;

const width = 180;
const height = 40;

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

  /** @param previous the previous numbers of the same server */
  handle(numbers: Numbers, previous: Numbers | undefined): void {
    if (previous === undefined) return;
    this.#hasNews = true;
    // A lower counter means that the server was restarted.
    this.#sum.requests += Math.max(0, numbers.requests - previous.requests);
    this.#sum.puts += Math.max(0, numbers.puts - previous.puts);
    this.#sum.latency = Math.max(this.#sum.latency, numbers.latencyMs.p99);
  }

  #tick(): void {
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

function formatRate(value: number): string {
  return `${value.toLocaleString("en")} /s`;
}

function formatMilliseconds(value: number): string {
  return `${value < 1 ? value.toFixed(2) : value < 10 ? value.toFixed(1) : Math.round(value).toLocaleString("en")} ms`;
}

/** Shows the current value of a number, and its last minutes as a line. */
class Plot {
  #value;
  #format;
  #samples: number[] = [];
  #line = shape("path", { class: "curve" });
  #area = shape("path", { class: "area" });

  /** @param host has an element of class `value` */
  constructor(host: HTMLElement, format: (value: number) => string) {
    this.#value = host.querySelector(".value") ?? host;
    this.#format = format;
    const attributes = { viewBox: `0 0 ${width} ${height}`, preserveAspectRatio: "none", "aria-hidden": "true" };
    host.append(shape("svg", attributes, this.#area, this.#line));
  }

  /** @param sample the number in the last second */
  add(sample: number): void {
    this.#samples.push(sample);
    if (this.#samples.length > samplesMax) this.#samples.shift();
    setText(this.#value, this.#format(sample));
    this.#draw();
  }

  /** Shows that the current value is unknown. */
  clearValue(): void {
    setText(this.#value, "–");
  }

  #draw(): void {
    const top = Math.max(1, ...this.#samples);
    const start = samplesMax - this.#samples.length;
    const points = this.#samples.map((sample, index) => {
      const x = (start + index) * width / (samplesMax - 1);
      const y = height - 2 - sample / top * (height - 6);
      return `${x.toFixed(1)} ${y.toFixed(1)}`;
    });
    const left = (start * width / (samplesMax - 1)).toFixed(1);
    setAttributes(this.#line, { d: `M${points.join("L")}` });
    setAttributes(this.#area, { d: `M${left} ${height}L${points.join("L")}L${width} ${height}Z` });
  }
}
