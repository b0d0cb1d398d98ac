import { KvorumError } from "../base/errors.ts";
import { systemProcess } from "./process.ts";

/** The share of the memory that a command may use for its heap. V8's default is half, and at most 2 or 4 GiB. */
const heapShare = 0.75;

/** A command needs a larger JavaScript heap, and has not changed anything yet. */
export class HeapLimitError extends KvorumError {
  constructor(problem: string) {
    const advice =
      largerHeapMiB() === undefined
        ? "run the command with more memory"
        : "remove or raise --max-old-space-size";
    super("ERR", `${problem}: ${advice}`);
  }
}

/** Returns the Node.js option for a larger heap, unless the memory allows none or the user has set the limit. */
export function largerHeapOption(): string | undefined {
  const options = [...process.execArgv, process.env.NODE_OPTIONS].join(" ");
  const size = largerHeapMiB();
  if (size === undefined || /--max[-_](?:old[-_]space|heap)[-_]size/.test(options)) return undefined;
  return `--max-old-space-size=${size}`;
}

function largerHeapMiB(): number | undefined {
  const size = Math.floor((systemProcess.memoryBytes * heapShare) / 2 ** 20);
  return size * 2 ** 20 > systemProcess.heapBytesMax! ? size : undefined;
}
