import { calmNetwork } from "../network/network.ts";
import type { Knobs, StormFault } from "../world/knobs.ts";
import type { RunParameters } from "./parameters.ts";
import type { WorkloadOptions } from "./workload.ts";

/** Overrides for the parameters that a seed would draw. */
export interface RunSize {
  /** Simulated seconds of the safety phase. */
  readonly seconds?: number;
  /** Selects a run in which the cluster is split until it has this many shards: see sim/shards. */
  readonly shards?: number;
  /** With `shards`, the only faults to inject, each once, such as "crash at freeze". Empty means random ones. */
  readonly aims?: readonly string[];
  /** Selects a run of whole nodes that ends with this many long faults: see sim/health. */
  readonly stalls?: number;
  /** Selects a run with shards that ends with this many faults that forwarding must hide: see sim/shards/forwarding. */
  readonly failovers?: number;
  /** Selects a run of whole nodes in which each client sends this many pipelines of all commands: see sim/commands. */
  readonly commands?: number;
  /** Selects a run in which the controller and the supervisors execute this many operations: see sim/shards/control. */
  readonly operations?: number;
  readonly voters?: number;
  readonly learners?: number;
  readonly clients?: number;
  /** The number of programs that hold locks, own leased keys and watch changes: see coordination/. */
  readonly programs?: number;
  /** The number of programs that block on elements, share a stream and run scripts: see applications/. */
  readonly applications?: number;
  /** The kinds of faults that may happen, instead of those that the seed has drawn. */
  readonly faults?: readonly StormFault[];
  /** Disables network faults, except partitions and slow links. */
  readonly isCalm?: boolean;
}

export interface RunOptions extends RunSize {
  /** Replaces the drawn parameters. The other options still override these. */
  readonly parameters?: RunParameters;
  /** The name of the planted bug to enable. It needs a `SeedPool` on a `Planted` build. */
  readonly bug?: string;
  /** In a `SeedPool`, ends the run at its first violation and reports only that one. */
  readonly failsFast?: boolean;
}

export const usualSeconds = 30;

export function isSharded({ shards = 1 }: RunOptions): boolean {
  return shards > 1;
}

export interface Drawn {
  readonly knobs: Knobs;
  readonly workload: WorkloadOptions;
}

export function limited(
  { knobs, workload }: Drawn,
  { seconds = usualSeconds, voters, learners, clients, faults, isCalm }: RunOptions,
): Drawn & { readonly seconds: number } {
  const stopsClocks = (faults ?? knobs.faults).some((fault) => fault === "suspend" || fault === "sleep");
  return {
    seconds,
    knobs: {
      ...knobs,
      voters: voters ?? knobs.voters,
      learners: learners ?? knobs.learners,
      spares: learners === 0 ? 0 : knobs.spares,
      writeQuorum: Math.min(knobs.writeQuorum, voters ?? knobs.voters),
      faults: faults ?? knobs.faults,
      outageMs: faults === undefined ? knobs.outageMs : 0,
      network: isCalm ? calmNetwork : knobs.network,
    },
    workload: {
      ...workload,
      clients: clients ?? workload.clients,
      usesLeases: workload.usesLeases === true && !stopsClocks,
      stopsClocks,
    },
  };
}

/** Formats the options as command-line arguments. */
export function argumentsOf(options: RunOptions): string {
  const { seconds, shards, voters, learners, clients, programs, applications, faults, isCalm } = options;
  const words = [
    shards === undefined ? "" : `--shards ${shards}`,
    options.operations ? `--operations ${options.operations}` : "",
    options.failovers ? `--failovers ${options.failovers}` : "",
    options.commands ? `--commands ${options.commands}` : "",
    options.stalls ? `--stalls ${options.stalls}` : "",
    seconds === undefined ? "" : `--seconds ${seconds}`,
    options.aims?.length ? `--aims "${options.aims.join(",")}"` : "",
    voters === undefined ? "" : `--voters ${voters}`,
    learners === undefined ? "" : `--learners ${learners}`,
    clients === undefined ? "" : `--clients ${clients}`,
    programs === undefined ? "" : `--programs ${programs}`,
    applications === undefined ? "" : `--applications ${applications}`,
    faults === undefined ? "" : `--faults "${faults.join(",") || "none"}"`,
    isCalm ? "--calm" : "",
  ];
  return words.filter((word) => word !== "").join(" ");
}
