/** Enlarges the photo in the viewer: with two fingers, a double tap or the wheel. */
import Panzoom from "@panzoom/panzoom";

/** The most enlargement. A long screenshot needs much to fill the width of a screen. */
const scaleMax = 32;

/** The least enlargement after a double tap. */
const tappedScaleMin = 2.5;

/** The longest time and the longest distance between the taps of a double tap, in milliseconds and pixels. */
const doubleTap = { ms: 350, pixels: 30 };

export class Zoom {
  readonly #frame: HTMLElement;
  readonly #panzoom;
  #lastTap: PointerEvent | undefined;

  /** @param frame fills the stage, and contains the photo */
  constructor(frame: HTMLElement, onEnlarge: () => void) {
    this.#frame = frame;
    const options = { contain: "outside", minScale: 1, maxScale: scaleMax, cursor: "", step: 0.8 } as const;
    const panzoom = this.#panzoom = Panzoom(frame, options);
    frame.addEventListener("wheel", panzoom.zoomWithWheel);
    frame.addEventListener("panzoomchange", () => this.isEnlarged && onEnlarge());
    frame.addEventListener("pointerup", (event) => this.#handleTap(event));
  }

  get isEnlarged(): boolean {
    return this.#panzoom.getScale() > 1.01;
  }

  close(): void {
    this.#panzoom.destroy();
  }

  #handleTap(tap: PointerEvent): void {
    const last = this.#lastTap;
    this.#lastTap = tap.isPrimary ? tap : undefined;
    if (last === undefined || !tap.isPrimary || tap.timeStamp - last.timeStamp > doubleTap.ms) return;
    if (Math.hypot(tap.clientX - last.clientX, tap.clientY - last.clientY) > doubleTap.pixels) return;
    this.#lastTap = undefined;
    if (this.isEnlarged) this.#panzoom.reset({ animate: false });
    else this.#panzoom.zoomToPoint(Math.max(tappedScaleMin, this.#fillingScale), tap);
  }

  /** The enlargement with which the photo fills the width of the stage. */
  get #fillingScale(): number {
    const { clientWidth, clientHeight, lastElementChild: photo } = this.#frame;
    if (!(photo instanceof HTMLImageElement) || photo.naturalWidth === 0) return 1;
    return (clientWidth / clientHeight) / (photo.naturalWidth / photo.naturalHeight);
  }
}
