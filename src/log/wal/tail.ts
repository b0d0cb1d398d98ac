import { isHeader, RecordView, recordAlignment, recordHeaderBytes } from "./record.ts";
import type { RecordCursor } from "./record-cursor.ts";
import type { SegmentHeader } from "./segment-header.ts";
import type { Window } from "./window.ts";

/** A later record which proves that an apparently torn record had been synced, and is therefore corrupt. */
export interface Witness {
  readonly offset: number;
  readonly sequence: number;
}

/** Describes the bytes after the last valid record of a log. */
export interface Tail {
  /** Offset just past the last non-zero byte, or the start of the tail if all bytes are zero. */
  readonly endOffset: number;
  readonly witness: Witness | undefined;
}

/**
 * Scans from a torn record to the end of its segment file, to find where the data ends and whether a later
 * record proves that the torn one had been synced.
 */
export async function readTail(
  recordCursor: RecordCursor,
  header: SegmentHeader,
  onLoad: () => void,
): Promise<Tail> {
  const { window } = recordCursor;
  let endOffset = recordCursor.position;
  for (
    let position = recordCursor.position;
    position < header.fileBytes;
    position = window.position + window.length
  ) {
    if (!window.has(position, 1)) {
      await window.load(position, 1);
      if (!window.has(position, 1)) break;
      onLoad();
    }
    const from = position - window.position;
    const end = endOfBytes(window.bytes, from, window.length);
    if (end === from) continue;
    endOffset = window.position + end;
    const witness = witnessIn(window, from, end, header.salt, recordCursor.sequence);
    if (witness !== undefined) return { endOffset, witness };
  }
  return { endOffset, witness: undefined };
}

/** Returns the offset just past the last non-zero byte, or `from` if all bytes are zero. */
function endOfBytes(bytes: Buffer, from: number, to: number): number {
  let end = to;
  while (end > from) {
    const start = Math.max(from, end - zeros.length);
    if (bytes.compare(zeros, 0, end - start, start, end) !== 0) break;
    end = start;
  }
  while (end > from && bytes[end - 1] === 0) end--;
  return end;
}

const zeros = Buffer.alloc(65_536);

function witnessIn(
  window: Window,
  from: number,
  end: number,
  salt: number,
  tornSequence: number,
): Witness | undefined {
  const view = new RecordView();
  for (let at = from; at + recordHeaderBytes <= end; at += recordAlignment) {
    if (!isHeader(window.bytes, at, salt)) continue;
    view.loadHeader(window.bytes, at);
    if (view.sequence > tornSequence && view.durable >= tornSequence)
      return { offset: window.position + at, sequence: view.sequence };
  }
  return undefined;
}
