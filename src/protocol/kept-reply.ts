import { CommandObserver } from "./command-observer.ts";
import { ReplyWriter } from "./reply-writer.ts";

const CR = 13;

/** Remembers an exceeded budget, so that it can be reported to the client's own observer. */
class BudgetObserver extends CommandObserver {
  hasExceededBudget = false;

  override onBudgetExceeded(): void {
    this.hasExceededBudget = true;
  }
}

/**
 * Encodes the reply to a write for storage in the client's session (the replicated state that deduplicates
 * retries), so that a retry gets the same reply. The retry may use a different RESP version, so the stored
 * form must convert to both. It is RESP3 with one exception: RESP2 has two kinds of null, so a null array is
 * stored as `*-1`, which RESP3 does not use.
 */
export class KeptReplyWriter extends ReplyWriter {
  override protocol = 3;
  override isStored = true;
  override readonly observer: BudgetObserver = new BudgetObserver();
  /** The writer of the client that gets the reply, while the write is executed. */
  caller: ReplyWriter | undefined = undefined;

  override nullArray(): void {
    this.raw(noArray);
  }

  /** Resets the writer for the next reply. */
  clear(): void {
    this.overflowed = false;
    this.caller = undefined;
    this.observer.hasExceededBudget = false;
    this.hits = 0;
    this.misses = 0;
    this.truncate(0);
  }
}

/** Writes a stored session reply to a client, converting it to the RESP version of `out`. */
export function writeKept(out: ReplyWriter, bytes: Buffer, length: number): void {
  for (let at = 0; at < length;) {
    const kind = bytes[at++]!;
    const lineEnd = bytes.indexOf(CR, at);
    const next = lineEnd + 2;
    if (kind !== bulkKind && kind !== verbatimKind) {
      lineWriters[String.fromCharCode(kind)]!(out, bytes.toString("latin1", at, lineEnd));
      at = next;
      continue;
    }
    const end = next + Number(bytes.toString("latin1", at, lineEnd));
    if (kind === bulkKind) out.bulk(bytes, next, end);
    else out.verbatim(bytes.toString("latin1", next, next + 3), bytes.toString("latin1", next + 4, end));
    at = end + 2;
  }
}

/** Writers for single-line RESP elements, indexed by their type byte. */
const lineWriters: Readonly<Record<string, (out: ReplyWriter, text: string) => void>> = {
  "+": (out, text) => out.simple(text),
  "-": (out, text) => out.error(text),
  ":": writeInteger,
  _: (out) => out.null(),
  "#": (out, text) => out.boolean(text === "t"),
  ",": (out, text) => out.doubleText(text),
  "(": (out, text) => out.bigNumber(text),
  "*": (out, text) => (text === "-1" ? out.nullArray() : out.array(Number(text))),
  "%": (out, text) => out.map(Number(text)),
  "~": (out, text) => out.set(Number(text)),
  ">": (out, text) => out.push(Number(text)),
};

function writeInteger(out: ReplyWriter, text: string): void {
  if (text.length < exactDigits) out.integer(Number(text));
  else out.bigInteger(BigInt(text));
}

const bulkKind = 36;
/** Integers with fewer characters than this can be parsed as a double without losing precision. */
const exactDigits = 16;
const verbatimKind = 61;
const noArray: Buffer = Buffer.from("*-1\r\n", "latin1");
