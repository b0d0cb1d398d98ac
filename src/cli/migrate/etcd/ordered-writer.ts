import type { Message } from "../../../etcd/messages/schema.ts";
import { problemOf } from "../compare.ts";
import type { ImportReport } from "../report.ts";
import type { ListedKey } from "./etcd-source.ts";
import type { EtcdTarget } from "./etcd-target.ts";

/** One of the writes that made a key what it is: the one that created it, the last one, or the only one. */
export interface Step {
  readonly key: ListedKey;
  readonly revision: number;
}

/** A step, and the key as it is in etcd now. */
export interface Copy {
  readonly step: Step;
  readonly value: Message<"KeyValue">;
}

/**
 * The writes behind a revision that gave keys their places, in their order. A key that was changed later takes part twice, so that
 * both the order of creation, by which locks and elections go, and that of the last changes stay.
 */
export function stepsOf(keys: readonly ListedKey[], behind: number): Step[] {
  const steps = keys.flatMap((key) =>
    [key.created, key.modified]
      .filter((revision, i, all) => revision > behind && all.indexOf(revision) === i)
      .map((revision) => ({ key, revision })),
  );
  return steps.sort((a, b) => a.revision - b.revision);
}

/** Whether a step is the last write of its key, which gave it its value. */
export function isLast({ key, revision }: Step): boolean {
  return revision === key.modified;
}

/** Keys with a lease come and go while the others stay. So each kind keeps its order by itself, and a lost lease costs little. */
type Kind = "leased" | "lasting";

/**
 * Writes keys to the cluster so that their revisions there have the same order as in etcd. What the cluster has in its place already
 * stays; where something is missing, or differs, everything behind it is written again.
 */
export class OrderedWriter {
  readonly #target: EtcdTarget;
  readonly #report: ImportReport;
  /** The revision in the cluster of the last key that is in its place. */
  readonly #places: Record<Kind, number>;

  /** Keys whose revision in the cluster is not above `floor` are written again. The cluster's revision must be at least `floor`. */
  constructor(target: EtcdTarget, report: ImportReport, floor: number) {
    this.#places = { leased: floor, lasting: floor };
    this.#target = target;
    this.#report = report;
  }

  /** Writes the next steps. `isNew`: the cluster has had none of their keys. */
  async write(copies: readonly Copy[], isNew: boolean): Promise<void> {
    const written = new Set<Copy>();
    const refused = new Map<Copy, string>();
    for (let open = copies, isKnown = isNew; open.length > 0; isKnown = false) {
      const there = isKnown
        ? []
        : await Promise.all(open.map(({ step }) => this.#target.read(step.key.name)));
      const misplaced = new Set<Kind>();
      const wrong = open.flatMap((copy, i) => {
        const kind = kindOf(copy);
        if (!misplaced.has(kind) && this.#isInPlace(copy, there[i])) return [];
        misplaced.add(kind);
        written.add(copy);
        return [{ copy, isThere: there[i] !== undefined }];
      });
      const isDone = await this.#send(wrong, refused);
      open = isDone ? [] : wrong.map(({ copy }) => copy).filter((copy) => !refused.has(copy));
    }
    for (const copy of copies) {
      const { step, value } = copy;
      if (!isLast(step)) continue;
      const problem = refused.get(copy);
      if (problem !== undefined) this.#report.add(problem, 0, value.key);
      else if (written.has(copy)) this.#report.copied++;
      else this.#report.same++;
    }
  }

  #isInPlace(copy: Copy, there: Message<"KeyValue"> | undefined): boolean {
    if (there === undefined) return false;
    const { step, value } = copy;
    const kind = kindOf(copy);
    const [created, modified] = [Number(there.create_revision), Number(there.mod_revision)];
    if ((isFirst(step) ? created : modified) <= this.#places[kind]) return false;
    if (isLast(step) && !isSame(value, there)) return false;
    this.#places[kind] = isLast(step) ? modified : created;
    return true;
  }

  /** Sends writes one behind the other. Resolves with false if the cluster has carried them out in another order. */
  async #send(
    wrong: readonly { readonly copy: Copy; readonly isThere: boolean }[],
    refused: Map<Copy, string>,
  ): Promise<boolean> {
    const writes = wrong.map(({ copy, isThere }) => {
      const { step, value } = copy;
      // A key that is created anew must not keep the place that it has.
      const removal = isThere && isFirst(step) ? [this.#target.remove(step.key.name)] : [];
      const put = this.#target.put(value).catch((error) => {
        refused.set(copy, problemOf(error));
      });
      return Promise.all([...removal, put]);
    });
    let last = 0;
    let isInOrder = true;
    for (const [i, answers] of (await Promise.all(writes)).entries()) {
      for (const answer of answers) {
        if (answer === undefined) continue;
        // When the leader changes, writes may overtake each other.
        if (answer.revision <= last) isInOrder = false;
        last = answer.revision;
      }
      if (isInOrder) this.#places[kindOf(wrong[i]!.copy)] = last;
    }
    return isInOrder;
  }
}

function isFirst({ key, revision }: Step): boolean {
  return revision === key.created;
}

function kindOf({ value }: Copy): Kind {
  return value.lease === 0n ? "lasting" : "leased";
}

/** Whether two keys have the same value, and the same lease. */
export function isSame(a: Message<"KeyValue">, b: Message<"KeyValue">): boolean {
  return a.lease === b.lease && a.value.equals(b.value);
}
