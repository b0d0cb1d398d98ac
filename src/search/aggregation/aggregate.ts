import { limits } from "../../base/limits.ts";
import type { Context, Steps } from "../evaluation/context.ts";
import { forEachMatch } from "../evaluation/evaluate.ts";
import type { Schema } from "../schema.ts";
import { tooLarge } from "../syntax/errors.ts";
import { isTrue } from "./expressions.ts";
import { Groups } from "./groups.ts";
import { holdRow, KeptRows, orderBy } from "./kept-rows.ts";
import { RowLoader } from "./loader.ts";
import type { Aggregation, Grouping, RowContext, Stage, Step, Table } from "./pipeline.ts";
import { bytesOf, identityOf, matchSlots, type Row, type RowWork, type Value, ValueKeys } from "./rows.ts";

/** The rows that enter a stage. `forEach` visits them in an order that differs between members. */
interface Input extends Pick<RowContext, "compare" | "identify"> {
  forEach(visit: (row: Row) => void): Steps;
}

/** Executes an aggregation. Throws SearchError if an expression fails, and what the context throws above its limits. */
export function aggregate(context: Context, schema: Schema, aggregation: Aggregation): Steps<Table> {
  return new Run(context, schema, aggregation).table();
}

class Run implements RowWork {
  readonly #context: Context;
  readonly #schema: Schema;
  readonly #aggregation: Aggregation;
  readonly #loader: RowLoader;
  #rowSteps = 0;
  #total = 0;

  constructor(context: Context, schema: Schema, aggregation: Aggregation) {
    this.#context = context;
    this.#schema = schema;
    this.#aggregation = aggregation;
    this.#loader = new RowLoader(context, schema, aggregation.query);
  }

  *table(): Steps<Table> {
    const context = this.#context;
    const { stages, columns } = this.#aggregation;
    let input = this.#matches(stages[0]!.width);
    const rows: Row[] = [];
    let bytes = this.#aggregation.argumentBytes;
    for (const stage of stages) {
      const { grouping } = stage;
      const keys = stage.window?.keys ?? [];
      const ties = input.compare;
      // As in FT.SEARCH, DESC also reverses the order of documents with equal values.
      const isReversed = stage === stages[0] && keys.at(-1)?.isDescending;
      const compare = orderBy(context, keys, isReversed ? (a, b) => ties(b, a) : ties);
      const ordered = { ...input, compare };
      if (grouping === undefined) {
        yield* this.#runStage(stage, ordered, (row) => {
          bytes += holdRow(context, row);
          rows.push(row);
        });
        continue;
      }
      const groups = new Groups({ ...context, ...ordered, work: this, keys: new ValueKeys() }, grouping);
      yield* this.#runStage(stage, ordered, (row) => groups.add(row));
      input = this.#groupRows(groups, grouping);
    }
    return { total: this.#total, columns, rows, bytes };
  }

  spend(steps: number): void {
    this.#context.meter.spend(steps);
    this.#rowSteps += steps;
    if (this.#rowSteps > limits.aggregationRowStepsMax)
      throw tooLarge("one row of the aggregation takes too long: use shorter values or fewer steps");
  }

  *#runStage({ before, window, after }: Stage, input: Input, output: (row: Row) => void): Steps {
    const context = this.#context;
    const passesBefore = this.#compile(before);
    const kept = window && new KeptRows(context, window.offset + window.count, input.compare);
    this.#total = 0;
    yield* input.forEach((row) => {
      if (!passesBefore(row)) return;
      this.#total++;
      if (kept === undefined) output(row);
      else kept.add(row);
    });
    if (kept === undefined) return;
    const passesAfter = this.#compile(after);
    for (const row of (yield* kept.sorted()).slice(window!.offset)) {
      context.hold(-bytesOf(row));
      if (passesAfter(row)) output(row);
      else this.#total--;
      if (context.isDue()) yield;
    }
  }

  /** Returns a function that applies steps to a row, and tells whether it passes their filters. */
  #compile(steps: readonly Step[]): (row: Row) => boolean {
    const actions = steps.map((step): ((row: Row) => boolean) => {
      if (step.kind === "filter") return (row) => isTrue(step.expression(row, this));
      const { slot } = step;
      const read = step.kind === "load" ? this.#loader.readerOf(step.source, this) : undefined;
      return (row) => {
        row[slot] = step.kind === "load" ? read!(idOf(row)) : step.expression(row, this);
        return true;
      };
    });
    const stepsPerRow = stepsPerAction * (1 + actions.length);
    return (row) => {
      this.#rowSteps = 0;
      this.spend(stepsPerRow);
      this.#loader.close();
      for (const action of actions) if (!action(row)) return false;
      return true;
    };
  }

  /** Returns the matches, whose order is by the distance of KNN, then by modification revision, and then by key. */
  #matches(width: number): Input {
    const context = this.#context;
    const { index, meter } = context;
    const empty: Row = Array.from({ length: width });
    const keys = this.#aggregation.nearest ? [{ slot: matchSlots.distance, isDescending: false }] : [];
    return {
      forEach: (visit) =>
        forEachMatch(context, this.#schema, this.#aggregation, (id, score, distance) => {
          const row = empty.slice();
          row[matchSlots.id] = id;
          row[matchSlots.score] = score;
          row[matchSlots.distance] = distance;
          meter.spend(width);
          visit(row);
        }),
      compare: orderBy(context, keys, (a, b) => {
        meter.spend(stepsPerAction);
        return index.revisionOf(idOf(a)) - index.revisionOf(idOf(b)) || index.compareKeys(idOf(a), idOf(b));
      }),
      identify: (row) => index.keyOf(idOf(row)),
    };
  }

  /** Returns the groups, whose order is by the values that they were grouped by. */
  #groupRows(groups: Groups, { slots }: Grouping): Input {
    const keys = slots.map((_, slot) => ({ slot, isDescending: false }));
    return {
      forEach: (visit) => groups.forEach(visit),
      compare: orderBy(this.#context, keys, () => 0),
      identify: (row) => identityOf(row.slice(0, slots.length) as Value[]),
    };
  }
}

function idOf(row: Row): number {
  return row[matchSlots.id] as number;
}

/** Steps (engine/costs.ts) for one step on a row, or to compare two documents. */
const stepsPerAction = 50;
