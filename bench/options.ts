import { existsSync } from "node:fs";
import { resolve } from "node:path";
import { parseArgs } from "node:util";
import { type StoreName, stores } from "./peers/bare/store.ts";

export interface Options {
  /** Names of the rows to run. Empty means all. */
  readonly only: readonly string[];
  /** The workloads to run in those rows, by the names in their reports. Undefined means all. */
  readonly workloads: readonly string[] | undefined;
  /** The document whose tables select the workloads. Undefined means all workloads. */
  readonly tablesOf: "README" | "manual" | undefined;
  readonly isQuick: boolean;
  /** Number of pairs of runs, or undefined for the default. */
  readonly pairs: number | undefined;
  /** A file that receives the results in addition to bench-results/. */
  readonly json: string | undefined;
  /** An existing results file to render as a report, instead of measuring. */
  readonly from: string | undefined;
  /**
   * The command of a server to measure instead of this checkout. PORT stands for the port, DATA for a folder.
   */
  readonly ours: readonly string[] | undefined;
  /** The command of a server to compare with instead of Redis. */
  readonly against: readonly string[] | undefined;
  /** The executable of another built checkout to compare with instead of Redis or etcd. */
  readonly baseline: string | undefined;
  /** Whether to write the results in `from` to the manual. */
  readonly publish: boolean;
  /** The store of the bare Node.js servers to measure instead of this checkout. */
  readonly bare: StoreName | undefined;
  readonly help: boolean;
}

/** A command-line error, which is printed without a stack trace. */
export class UsageError extends Error {}

export const usage = `npm run bench -- [options]

  --only NAME[,NAME]   run only these rows
  --workloads A[,B]    with --only: run only these workloads, as in "GET 1 KB,PING"
  --headline           run only the workloads of the README's table, and print it
  --manual             run only the workloads of the manual's tables
  --quick              smoke test with two pairs and small sizes
  --pairs N            number of pairs of runs (default: 3)
  --json FILE          also write the results to FILE
  --from FILE          render the report from existing results
  --publish            with --from: update the measured rows in the README and the manual
  --baseline FOLDER    compare with this built checkout of kvorum instead of Redis or etcd
  --against "COMMAND"  compare with this server instead of Redis; PORT stands for its port,
                       as in "node ../other/bin/kvorum.js start --memory --listen 127.0.0.1:PORT",
                       and DATA for its folder, which rows that write to the disk need
  --ours "COMMAND"     measure this server instead of this checkout; same syntax
  --bare none|map      measure minimal Node.js servers instead of this checkout, which store
                       nothing or use a Map; shows what the runtime allows
  --help               show this help`;

export function readOptions(args: readonly string[], rowNames: readonly string[]): Options {
  const values = parse(args);
  const only = (values.only ?? "").split(",").filter((name) => name !== "");
  const unknown = only.filter((name) => !rowNames.includes(name));
  if (unknown.length > 0) {
    throw new UsageError(`no row is called ${unknown.join(" or ")}: there are ${rowNames.join(", ")}`);
  }
  if (values.workloads !== undefined && only.length === 0)
    throw new UsageError("--workloads: name their row with --only");
  if (values.publish && values.from === undefined)
    throw new UsageError("--publish: name the results with --from FILE");
  if (values.baseline !== undefined && values.against !== undefined)
    throw new UsageError("--baseline and --against both replace the peer: use only one");
  if (values.headline && values.manual)
    throw new UsageError("--manual includes the workloads of --headline: use only one");
  return {
    only,
    workloads: values.workloads?.split(","),
    tablesOf: values.headline ? "README" : values.manual ? "manual" : undefined,
    isQuick: values.quick ?? false,
    pairs: pairsOf(values.pairs),
    json: values.json,
    from: values.from,
    ours: commandOf("--ours", values.ours),
    against: commandOf("--against", values.against),
    baseline: programIn(values.baseline),
    publish: values.publish ?? false,
    bare: storeOf(values.bare),
    help: values.help ?? false,
  };
}

function pairsOf(text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  if (!/^[1-9]\d{0,2}$/.test(text))
    throw new UsageError(`--pairs: give a number from 1 to 999, not "${text}"`);
  return Number(text);
}

function programIn(checkout: string | undefined): string | undefined {
  if (checkout === undefined) return undefined;
  const program = resolve(checkout, "bin/kvorum.js");
  if (existsSync(program) && existsSync(resolve(checkout, "dist"))) return program;
  throw new UsageError(`--baseline: ${checkout} is not a built checkout: clone kvorum there and run npm ci`);
}

function storeOf(text: string | undefined): StoreName | undefined {
  if (text === undefined || Object.hasOwn(stores, text)) return text as StoreName | undefined;
  throw new UsageError(`--bare: give ${Object.keys(stores).join(" or ")}, not "${text}"`);
}

function commandOf(option: string, text: string | undefined): string[] | undefined {
  if (text === undefined) return undefined;
  if (!text.includes("PORT"))
    throw new UsageError(`${option}: the command must say PORT where its port goes`);
  return text.split(" ").filter((word) => word !== "");
}

interface Values {
  readonly only?: string;
  readonly workloads?: string;
  readonly headline?: boolean;
  readonly manual?: boolean;
  readonly quick?: boolean;
  readonly pairs?: string;
  readonly json?: string;
  readonly from?: string;
  readonly ours?: string;
  readonly against?: string;
  readonly baseline?: string;
  readonly publish?: boolean;
  readonly bare?: string;
  readonly help?: boolean;
}

function parse(args: readonly string[]): Values {
  try {
    const { values } = parseArgs({
      args: [...args],
      options: {
        only: { type: "string" },
        workloads: { type: "string" },
        headline: { type: "boolean" },
        manual: { type: "boolean" },
        quick: { type: "boolean" },
        pairs: { type: "string" },
        json: { type: "string" },
        from: { type: "string" },
        ours: { type: "string" },
        against: { type: "string" },
        baseline: { type: "string" },
        publish: { type: "boolean" },
        bare: { type: "string" },
        help: { type: "boolean", short: "h" },
      },
    });
    return values;
  } catch (error) {
    throw new UsageError((error as Error).message);
  }
}
