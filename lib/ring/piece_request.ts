/** The requests and answers with which only the missing pieces of a large file travel (`lib/protocol/pieces.ts`). */

/** The bytes of a content from `start` up to, but not including, `end`. */
export interface ByteRange {
  readonly start: number;
  readonly end: number;
}

/** A piece of a content (`lib/protocol/pieces.ts`). */
export interface Piece {
  readonly hash: string;
  /** Bytes. */
  readonly length: number;
}

/** The `length` bytes of a content from `at` on are those of its base from `from` on. */
export interface Copy {
  readonly at: number;
  readonly from: number;
  readonly length: number;
}

/** The parts of a content of `size` bytes that its receiver has: the first `offset` bytes, and ranges of a base. */
export interface Patch {
  readonly size: number;
  readonly offset: number;
  /** In the order of the content. */
  readonly copies: readonly Copy[];
}

/** A content, and a file that has it. */
export interface Content {
  readonly item: string;
  readonly sha256: string;
  readonly size: number;
}

/** The patch of a PUT. */
export interface PutPatch extends Patch {
  /** The hash of the whole content. */
  readonly sha256: string;
  readonly base?: Content;
}

/**
 * A request with which only the missing pieces of a large file travel. Older servers answer it with 400: see `pieces`
 * in {@linkcode StatusAnswer}.
 */
export type PieceRequest =
  /** Asks what the server has of a file of `length` bytes that the client is about to put. */
  | {
    readonly type: "OFFER";
    readonly item: string;
    readonly length: number;
    /** 64 hexadecimal digits that the client chooses, the same in each attempt to put this content. */
    readonly transfer: string;
    readonly sha256?: string;
  }
  /** Lists some pieces of a content, from the byte on at which a piece begins. */
  | { readonly type: "PIECES"; readonly item: string; readonly sha256: string; readonly start: number }
  /** Gets ranges of a content. They are in order, and do not overlap. */
  | { readonly type: "READ"; readonly item: string; readonly sha256: string; readonly ranges: readonly ByteRange[] };

/** The answer to an OFFER. */
export interface OfferAnswer {
  readonly type: "OFFER";
  readonly status: 200;
  /** How many bytes the server has kept of the last attempt: the `offset` of the next one. */
  readonly received: number;
  /** The same content, or else the current one of the file. */
  readonly base?: Content;
  /** Present, and true, if another file has this size: an OFFER with the `sha256` finds out whether it is a copy. */
  readonly hasSameSize?: true;
}

/** The answer to a PIECES. */
export interface PiecesAnswer {
  readonly type: "PIECES";
  readonly status: 200;
  readonly pieces: readonly Piece[];
  /** For other servers: the hash of the base with which a client has put the content. */
  readonly base?: string;
}

/** The answer to a READ. The bytes of all ranges follow it. */
export interface ReadAnswer {
  readonly type: "READ";
  readonly status: 200;
  readonly size: number;
}
