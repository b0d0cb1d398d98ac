import { DataFolders } from "./data-folders.ts";
import { plateausMs, warmUp } from "./load/warm-up.ts";
import { watchDisturbance } from "./measure/disturbance.ts";
import { UsageError } from "./options.ts";
import { inPairs, type PairRun } from "./pairs.ts";
import type { StoreName } from "./peers/bare/store.ts";
import { startBare } from "./peers/bare-servers.ts";
import { startKvorum } from "./peers/kvorum.ts";
import { startRedis } from "./peers/redis.ts";
import { type Product, programOf } from "./peers/releases.ts";
import { startServer } from "./peers/server.ts";
import { shown } from "./programs.ts";
import type { Findings, RowResult } from "./results.ts";
import type { Bench, Row, Start } from "./row.ts";

export interface RunOptions {
  readonly isQuick: boolean;
  readonly pairs: number | undefined;
  readonly ours: readonly string[] | undefined;
  readonly against: readonly string[] | undefined;
  readonly baseline: string | undefined;
  readonly bare: StoreName | undefined;
  /** The peer of a single node, unless `against` or `baseline` is set. */
  readonly product: Product;
  /** The metrics to measure; undefined for all. A row may measure others too. */
  readonly metrics: readonly string[] | undefined;
  readonly note: (text: string) => void;
}

const pairs = 3;
const quickPairs = 2;

/** Runs one row and records its commands, its duration and any interference from other processes. */
export async function runRow(row: Row, options: RunOptions): Promise<RowResult> {
  using folders = new DataFolders();
  const commands = new Set<string>();
  const startedAt = performance.now();
  const disturbance = watchDisturbance();
  const findings = await row.run(benchOf(row, options, commands, folders));
  const { baseline, product } = options;
  const against = baseline === undefined ? options.against : [baseline];
  return {
    name: resultNameOf(row, product),
    work: row.work,
    peer: against === undefined ? row.peer.replace("Redis", product) : shown(against),
    commands: [...commands],
    seconds: Math.round((performance.now() - startedAt) / 1_000),
    disturbance: disturbance(),
    ...withoutSkipped(findings),
  };
}

/** Returns the name under which the results of a row are stored. */
export function resultNameOf({ name }: Row, product: Product): string {
  return product === "Redis" ? name : `${name}-valkey`;
}

/** Removes the metrics and bars of the workloads that were not wanted. */
function withoutSkipped(findings: Findings): Findings {
  const isMeasured = ({ ours }: { readonly ours: readonly number[] }): boolean => ours.length > 0;
  return {
    ...findings,
    figures: findings.figures.filter(isMeasured),
    charts: findings.charts.map((chart) =>
      chart.kind === "bars" ? { ...chart, groups: chart.groups.filter(isMeasured) } : chart,
    ),
  };
}

function benchOf(row: Row, options: RunOptions, commands: Set<string>, folders: DataFolders): Bench {
  const { isQuick, ours, against, baseline, bare, product, metrics, note } = options;
  const startOwn = bare === undefined ? startKvorum : () => startBare(bare);
  const startOther: Start = (storage) =>
    baseline === undefined ? startRedis(storage, programOf(product)) : startKvorum(storage, baseline);
  const say = (text: string): void => note(`${row.name}: ${text}`);
  const noted = (start: Start): Start => {
    return async (storage) => {
      const server = await start(storage);
      commands.add(server.command);
      return server;
    };
  };
  const pairsOfRow = options.pairs ?? (isQuick ? quickPairs : pairs);
  const bench: Bench = {
    isQuick,
    pairs: pairsOfRow,
    peerName: (against ?? baseline) === undefined ? product : "the peer",
    canStore: [ours, against].every((command) => command === undefined || saysData(command)),
    bare,
    baseline,
    startKvorum: noted(ours === undefined ? startOwn : startOf("--ours", ours, folders)),
    startPeer: noted(against === undefined ? startOther : startOf("--against", against, folders)),
    dataFolder: () => folders.make(),
    inPairs: (what, runOurs, runPeer, count = pairsOfRow) => {
      const announced = <T>(run: PairRun<T>, side: string): PairRun<T> => {
        return (pair) => {
          say(`${what}, pair ${pair + 1} of ${count}, ${side}`);
          return run(pair);
        };
      };
      return inPairs(count, announced(runOurs, "kvorum"), runPeer && announced(runPeer, "peer"));
    },
    inWarmPairs: async (label, runOurs, runPeer, { isSlow = false, addsData = false } = {}) => {
      if (!bench.wants(label)) return { ours: [], peer: [] };
      const plateauMs = plateausMs[isSlow ? "slowLoad" : row.isCluster ? "cluster" : "node"];
      const warm = async (side: string, run: typeof runOurs, ms: number): Promise<void> => {
        if (isQuick) await run();
        else say(`${label}, ${side} warm after ${Math.round((await warmUp(run, ms)) / 1_000)} s`);
      };
      if (runPeer === undefined) await warm("kvorum", runOurs, plateauMs);
      else if (addsData) await warm("both", () => runPeer().then(runOurs), 2 * plateauMs);
      else {
        await warm("kvorum", runOurs, plateauMs);
        await warm("peer", runPeer, baseline === undefined ? plateausMs.node : plateauMs);
      }
      return bench.inPairs(label, runOurs, runPeer);
    },
    wants: (label) => metrics?.some((metric) => `${metric} `.startsWith(`${label} `)) ?? true,
    note: say,
    started: (command) => commands.add(command),
  };
  return bench;
}

/**
 * Returns a function that starts the server given by --ours or --against. The command itself determines the
 * durability settings.
 */
function startOf(option: string, command: readonly string[], folders: DataFolders): Start {
  return async (storage) => {
    const hasFolder = saysData(command);
    if (storage !== undefined && !hasFolder) {
      throw new UsageError(
        `${option}: this row writes to the disk: the command must say DATA for its folder`,
      );
    }
    const folder = hasFolder ? (storage?.folder ?? folders.make()) : undefined;
    return startServer(option.slice(2), command, folder);
  };
}

function saysData(command: readonly string[]): boolean {
  return command.some((word) => word.includes("DATA"));
}
