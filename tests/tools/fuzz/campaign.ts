export interface CampaignOptions {
  /** Determines every frame, request and lie, but not how the operating system schedules them. */
  readonly seed: string;
  /** How many frames, requests or lies. */
  readonly frames: number;
  /** The number of the first frame; 0 if absent. */
  readonly first?: number;
  readonly print: (line: string) => void;
}
