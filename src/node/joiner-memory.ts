import { KvorumError } from "../base/errors.ts";
import type { MemberMemory } from "../engine/replicated-limits.ts";
import { decodeMemberMemory } from "../engine/state/stored-settings.ts";
import type { Hello } from "../peers/hello.ts";
import type { Member } from "../replica/member.ts";
import { storeMemberMemory } from "../server/settings/memory-report.ts";

/**
 * Keeps a joining node from replaying entries that were executed with more memory than it has. Before the node
 * learns that it is a member, the leader lowers the budgets and takes a snapshot, from which the node starts.
 */
export class JoinerMemory {
  readonly #member: Member;
  /** The last preparation for each node. It can take longer than a join request, which is then repeated. */
  readonly #preparations = new Map<string, { readonly key: string; readonly done: Promise<void> }>();

  constructor(member: Member) {
    this.#member = member;
  }

  /** Resolves when a node that was just added may receive data. `row` is its encoded memory, if it has a limit. */
  async prepare({ id, incarnation }: Hello, row: unknown): Promise<void> {
    const { store, placed, consensus } = this.#member;
    const memory = typeof row === "string" ? decodeMemberMemory(row) : undefined;
    if (memory === undefined || !store.settings.hasBudgets) return;
    consensus.startNewMembersFromSnapshot();
    const hasLarger = placed.configuration.members.some(
      (other) => other.id !== id && isLarger(store.settings.memberMemory.get(other.id), memory),
    );
    if (!hasLarger) return;
    const key = `${incarnation} ${row}`;
    if (this.#preparations.get(id)?.key !== key)
      this.#preparations.set(id, { key, done: this.#lowerBudgets(id, memory) });
    await this.#preparations.get(id)!.done;
  }

  async #lowerBudgets(id: string, memory: MemberMemory): Promise<void> {
    if ((await storeMemberMemory(this.#member, id, memory)) !== "OK") {
      this.#preparations.delete(id);
      throw new KvorumError("BUSY", `the memory limit of ${id} could not be stored yet`);
    }
    // A snapshot in progress may have begun under the larger budgets. If the disk has no space for one, the join
    // continues, because it may be meant to replace this member.
    const { persistence } = this.#member;
    if (persistence.isSaving) await persistence.save(true).catch(() => {});
    await persistence.save(true).catch(() => {});
  }
}

/** `other` is undefined for a member without a limit. */
function isLarger(other: MemberMemory | undefined, own: MemberMemory): boolean {
  return other === undefined || other.processBytes > own.processBytes || other.heapBytes > own.heapBytes;
}
