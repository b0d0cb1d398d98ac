import type { Disturbance } from "./measure/disturbance.ts";
import type { Machine } from "./measure/machine.ts";

export type Unit =
  | "op/s"
  | "µs/op"
  | "ms"
  | "B/key"
  | "B/element"
  | "B/op"
  | "MiB"
  | "%"
  | "x"
  | "writes"
  | "errors"
  | "elections";

/** One metric, measured on both sides. */
export interface Figure {
  readonly name: string;
  readonly unit: Unit;
  readonly better: "higher" | "lower";
  /** One value for each pair of runs, in the order of the runs. */
  readonly ours: readonly number[];
  /** The peer's values, in the same order, or empty if the peer cannot provide this metric. */
  readonly peer: readonly number[];
}

export type Side = "ours" | "peer";

/**
 * Grouped bars for kvorum and the peer. Each shows the median, with whiskers from the minimum to the maximum.
 */
export interface BarChart {
  readonly kind: "bars";
  readonly title: string;
  readonly unit: Unit;
  readonly groups: readonly BarGroup[];
}

export interface BarGroup {
  readonly label: string;
  readonly ours: readonly number[];
  readonly peer: readonly number[];
}

export interface LineChart {
  readonly kind: "lines";
  readonly title: string;
  readonly unit: Unit;
  readonly xLabel: string;
  readonly xScale: "linear" | "log";
  readonly yScale: "linear" | "log";
  readonly lines: readonly Line[];
}

export interface Line {
  readonly side: Side;
  readonly label: string;
  readonly isDashed: boolean;
  /** Points in ascending order of x. */
  readonly points: readonly (readonly [x: number, y: number])[];
}

export type Chart = BarChart | LineChart;

/** The measurements of one row. */
export interface Findings {
  readonly figures: readonly Figure[];
  readonly charts: readonly Chart[];
  /** Sentences that a reader needs to interpret the results. */
  readonly remarks?: readonly string[];
}

export interface RowResult extends Findings {
  readonly name: string;
  readonly work: string;
  readonly peer: string;
  /** The commands that were run, in order of first use. PORT stands for a free port. */
  readonly commands: readonly string[];
  readonly seconds: number;
  readonly disturbance: Disturbance;
}

/** The results of one benchmark run: the content of the JSON file and the input of the HTML report. */
export interface Results {
  readonly machine: Machine;
  readonly isQuick: boolean;
  /** The name of the measured server, if it is not kvorum. */
  readonly subject?: string | undefined;
  /** Whether an option replaced kvorum or its peer. */
  readonly hasCustomServers?: boolean;
  /** ISO 8601. */
  readonly startedAt: string;
  readonly rows: readonly RowResult[];
}
