import { crc32 } from "../../platform/crc32.ts";
import { type RecordStatus, RecordView, recordHeaderBytes, TORN, VALID } from "./record.ts";
import type { SegmentHeader } from "./segment-header.ts";
import type { Window } from "./window.ts";

/** Returned by `inspect` when more of the file is needed: call `load`, then `inspect` again. */
export const MORE = 3;

/**
 * Cursor over the records of one segment. `inspect` validates the record at the current position, and
 * `advance` moves past a valid one. Only `load` is asynchronous; it reads a chunk of the file that holds many
 * records.
 */
export class RecordCursor {
  /** The record found by the last `inspect` call. */
  readonly view: RecordView = new RecordView();
  readonly window: Window;
  /** Current file offset, and the sequence number expected for the record there. */
  position: number;
  sequence: number;
  /** Log index of the record found by `inspect`, if its header is valid. */
  index: number | undefined;
  readonly #header: SegmentHeader;
  #needed = 0;
  /** Running checksum of the payload, and the number of bytes that it covers so far. */
  #crc = 0;
  #summedBytes = 0;

  constructor(window: Window, header: SegmentHeader, position: number, sequence: number) {
    this.window = window;
    this.#header = header;
    this.position = position;
    this.sequence = sequence;
  }

  /** The current position as an offset into `window.bytes`. */
  get at(): number {
    return this.position - this.window.position;
  }

  inspect(checksPayload = true): RecordStatus | typeof MORE {
    if (this.position + recordHeaderBytes > this.#header.fileBytes) return TORN;
    if (!this.window.has(this.position, recordHeaderBytes)) return this.#more(recordHeaderBytes);
    const { view, window } = this;
    const status = view.readHeader(window.bytes, this.at, this.#header.salt);
    this.index = status === VALID ? view.index : undefined;
    if (status !== VALID) return status;
    if (view.sequence !== this.sequence)
      return this.view.corrupt(`record ${view.sequence} was found instead`);
    const end = this.position + view.bytes;
    if (end > this.#header.fileBytes) return this.view.corrupt("it extends past the end of the file");
    if (!checksPayload) return VALID;
    this.#sum();
    if (!window.has(this.position, view.bytes)) return this.#more(view.bytes);
    return view.checkPayload(window.bytes, this.at, this.#crc, this.position);
  }

  advance(): void {
    this.position += this.view.bytes;
    this.sequence++;
    this.#crc = 0;
    this.#summedBytes = 0;
  }

  /**
   * Reads more of the file after `inspect` returned MORE. A long record needs several calls. Resolves with
   * false if the file ends prematurely.
   */
  async load(): Promise<boolean> {
    const { window } = this;
    const rest = this.#header.fileBytes - this.position;
    const before = window.position + window.length;
    await window.load(this.position, Math.min(this.#needed, rest));
    return window.position + window.length > before;
  }

  /** Adds the loaded part of the payload to its checksum. */
  #sum(): void {
    const { window, view } = this;
    const from = this.at + recordHeaderBytes;
    const end = Math.min(window.length - from, view.length);
    if (end <= this.#summedBytes) return;
    this.#crc = crc32(window.bytes, from + this.#summedBytes, from + end, this.#crc);
    this.#summedBytes = end;
  }

  #more(bytes: number): typeof MORE {
    this.#needed = bytes;
    return MORE;
  }
}
