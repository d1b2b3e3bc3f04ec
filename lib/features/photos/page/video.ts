/** A video whose pictures the browser may be unable to decode. */

/**
 * Shows `notice` instead of `video` while it has no picture. A browser that lacks the decoder plays the sound,
 * and reports no error. WebKit may report the size of the picture only after the metadata: then the video returns.
 */
export function replaceWhileBlank(video: HTMLVideoElement, notice: HTMLElement): void {
  video.addEventListener("loadedmetadata", () => video.videoWidth === 0 && video.replaceWith(notice));
  video.addEventListener("resize", () => video.videoWidth > 0 && notice.replaceWith(video));
}
