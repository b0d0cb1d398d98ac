import { KvorumError } from "../../base/errors.ts";
import type { DataDirectory } from "../../log/directory/data-directory.ts";
import type { Identity } from "../../log/directory/identity.ts";
import { entryKinds } from "../../log/entry.ts";
import type { Wal } from "../../log/wal/wal.ts";
import { type Configuration, decodeConfiguration, encodeConfiguration } from "../../raft/configuration.ts";
import type { LogIndex, NodeId, PlacedConfiguration } from "../../raft/types.ts";

/**
 * Bootstraps a cluster by writing its members as entry 1 of the log. All founding members write the same
 * entry, and afterwards only the log and the snapshot define the members. Resolves when the entry is durable.
 *
 * Does nothing if the log has entries, or if the node waits to be added. A member that has lost its disk must
 * not bootstrap its cluster again.
 */
export async function bootstrap(directory: DataDirectory, log: Wal, first: Configuration): Promise<void> {
  if (log.lastIndex > 0 || first.members.length === 0) return;
  const { term, vote, commit } = await directory.hardState();
  // The term is saved first, since the log must not have an entry of a higher term than the hard state.
  if (term === 0) await directory.saveHardState({ term: 1, vote, commit });
  log.append({ term: 1, index: 1, kind: entryKinds.configuration, payload: encodeConfiguration(first) });
  await log.sync();
  if (log.stableIndex < 1)
    throw new KvorumError(
      "MISCONF",
      "the first entry of the log could not be written: repair the disk, then start the node again",
    );
}

/**
 * Returns the initial configuration of a data directory: its bootstrap members, or this node as the sole
 * voter.
 */
export function firstOf({ founders, nodeId }: Identity): Configuration {
  const members = founders ?? [{ id: nodeId, about: "" }];
  return { members: members.map(({ id, about }) => ({ id, isVoter: true, about })) };
}

export function isVoterIn({ members }: Configuration, id: NodeId): boolean {
  return members.some((member) => member.id === id && member.isVoter);
}

/** Returns the configurations that the log contained when it was opened, in log order. */
export function configurationsOf(log: Wal): PlacedConfiguration[] {
  return log.configurations.map(({ index, payload }) => ({
    index,
    configuration: decodeConfiguration(payload),
  }));
}

export function isAloneIn({ members }: Configuration, id: NodeId): boolean {
  const voters = members.filter(({ isVoter }) => isVoter);
  return voters.length === 1 && voters[0]!.id === id;
}

/** Returns the configuration that was in force at `index`; undefined if all of `placed` are newer. */
export function configurationAt(
  placed: readonly PlacedConfiguration[],
  index: LogIndex,
): PlacedConfiguration | undefined {
  return placed.findLast((one) => one.index <= index);
}
