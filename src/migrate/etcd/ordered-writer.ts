import type { Message } from "../../etcd/messages/schema.ts";
import { problemOf } from "../compare.ts";
import type { ImportReport } from "../report.ts";
import type { ListedKey } from "./etcd-source.ts";
import type { EtcdTarget } from "./etcd-target.ts";

/**
 * One write to replay for a key: its creation, its last modification, or both if they have the same revision.
 */
export interface Step {
  readonly key: ListedKey;
  readonly revision: number;
}

/** A write to replay, with the key's current value in etcd. */
export interface Copy {
  readonly step: Step;
  readonly value: Message<"KeyValue">;
}

/**
 * Returns the writes to replay after revision `afterRevision`, in revision order. A key that was modified
 * after its creation appears twice. That preserves both the order of create revisions, which locks and
 * elections depend on, and the order of mod revisions.
 */
export function stepsOf(keys: readonly ListedKey[], afterRevision: number): Step[] {
  const steps = keys.flatMap((key) =>
    [key.created, key.modified]
      .filter((revision, i, all) => revision > afterRevision && all.indexOf(revision) === i)
      .map((revision) => ({ key, revision })),
  );
  return steps.sort((a, b) => a.revision - b.revision);
}

/** Whether a step is the key's last modification. */
export function isLast({ key, revision }: Step): boolean {
  return revision === key.modified;
}

/**
 * Order is preserved separately for keys with and without a lease. Leased keys are short-lived, and this way
 * an expired lease does not force the other keys to be rewritten.
 */
type Kind = "leased" | "lasting";

/**
 * Writes keys to the cluster so that their revisions have the same relative order as in etcd. Keys that are
 * already correct and in order are kept. From the first missing or different key onward, everything is
 * rewritten.
 */
export class OrderedWriter {
  readonly #target: EtcdTarget;
  readonly #report: ImportReport;
  /** For each kind of key, the cluster revision of the last key that is in the correct order. */
  readonly #lastRevisions: Record<Kind, number>;

  /**
   * Keys whose revision in the cluster is at or below `floor` are rewritten. The cluster's current revision
   * must be at least `floor`.
   */
  constructor(target: EtcdTarget, report: ImportReport, floor: number) {
    this.#lastRevisions = { leased: floor, lasting: floor };
    this.#target = target;
    this.#report = report;
  }

  /**
   * Writes the next batch of steps. `isNew` means that the cluster has none of these keys, so they need not
   * be read first.
   */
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
        if (!misplaced.has(kind) && this.#isInOrder(copy, there[i])) return [];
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
      if (problem !== undefined) this.#report.add(problem, this.#target.db, value.key);
      else if (written.has(copy)) this.#report.copied++;
      else this.#report.same++;
    }
  }

  #isInOrder(copy: Copy, there: Message<"KeyValue"> | undefined): boolean {
    if (there === undefined) return false;
    const { step, value } = copy;
    const kind = kindOf(copy);
    const [created, modified] = [Number(there.create_revision), Number(there.mod_revision)];
    if ((isFirst(step) ? created : modified) <= this.#lastRevisions[kind]) return false;
    if (isLast(step) && !isSame(value, there)) return false;
    this.#lastRevisions[kind] = isLast(step) ? modified : created;
    return true;
  }

  /** Pipelines the writes. Resolves with false if the cluster executed them in a different order. */
  async #send(
    wrong: readonly { readonly copy: Copy; readonly isThere: boolean }[],
    refused: Map<Copy, string>,
  ): Promise<boolean> {
    const writes = wrong.map(({ copy, isThere }) => {
      const { step, value } = copy;
      // Delete an existing key first, so that it gets a new create revision.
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
        // A leader change can reorder pipelined writes.
        if (answer.revision <= last) isInOrder = false;
        last = answer.revision;
      }
      if (isInOrder) this.#lastRevisions[kindOf(wrong[i]!.copy)] = last;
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
