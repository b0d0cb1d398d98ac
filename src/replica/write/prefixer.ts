import { allocatePooled } from "../../base/memory/allocations.ts";
import { copyBytes } from "../../base/words.ts";
import { firstBulk } from "../../engine/state/waiters/waiter-row.ts";
import { Arguments } from "../../protocol/arguments.ts";
import { writeText } from "../../protocol/text-bytes.ts";
import { readWholeCommand } from "../../protocol/whole-command.ts";

/** Maximum length of the RESP line with the number of arguments. */
const countBytesMax = 16;

/** Puts the arguments of one command in front of another. */
export class Prefixer {
  /** The reused result, and its buffer, which fits typical commands. */
  readonly #joined = new Arguments();
  readonly #bytes = Buffer.alloc(1_024);

  /** The result is valid until the next call. */
  join(head: Arguments, args: Arguments): Arguments {
    const headFrom = firstBulk(head);
    const from = firstBulk(args);
    const size = countBytesMax + head.to - headFrom + args.to - from;
    const fits = size <= this.#bytes.length;
    const bytes = fits ? this.#bytes : allocatePooled(size);
    const joined = fits ? this.#joined : new Arguments();
    const at = writeText(bytes, 0, `*${head.count + args.count}\r\n`);
    copyBytes(head.bytes, headFrom, head.to, bytes, at);
    copyBytes(args.bytes, from, args.to, bytes, at + head.to - headFrom);
    readWholeCommand(bytes, 0, joined);
    return joined;
  }
}
