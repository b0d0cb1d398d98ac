import { assert } from "../../base/assert.ts";
import { KvorumError } from "../../base/errors.ts";
import { reached } from "../../base/reached.ts";
import type { Disk } from "../../platform/disk/disk.ts";
import type { LostEntries } from "../../raft/types.ts";
import { corruptionHelp } from "../fault.ts";
import { readSmallFile, replaceSmallFile } from "./small-file.ts";

/** The persistent Raft state of a member. Without it, a restarted member could vote twice in one term. */
export interface StoredHardState {
  readonly term: number;
  /** ID of the member voted for in this term; "" if none. */
  readonly vote: string;
  /** A log index known to be committed. It may lag behind the actual commit index. */
  readonly commit: number;
  /** The term of the entry at `commit`. Absent in the files of releases before 0.2.0. */
  readonly commitTerm?: number;
  /** Set after the member has lost entries that it may have acknowledged. */
  readonly lostEntries?: LostEntries;
}

const fileName = "hard-state";
const format = 1;

/**
 * Reads the saved term and vote; undefined if never saved. Throws KvorumError if the file is corrupt or was
 * written by a newer release.
 */
export async function readHardState(disk: Disk, directory: string): Promise<StoredHardState | undefined> {
  const value = await readSmallFile(disk, directory, fileName, format);
  if (value === undefined) return undefined;
  const { term, vote, commit, commitTerm, lostEntries } = value;
  const isCommitValid = isNumber(commit) && (commitTerm === undefined || isNumber(commitTerm));
  if (!isNumber(term) || typeof vote !== "string" || !isCommitValid || !isValidLostEntries(lostEntries))
    throw new KvorumError("ERR", `${directory}/${fileName} has invalid contents; restore a backup`);
  return {
    term,
    vote,
    commit,
    ...(commitTerm !== undefined && { commitTerm }),
    ...(lostEntries && { lostEntries }),
  };
}

/**
 * Returns the reason why the hard state is too old for entries of `term`, or undefined if it is not. A term
 * is saved before its first entry is written, so an intact hard state is at least as new as every entry.
 * `holder` says where the entries are, such as "the log".
 */
export function staleness(state: StoredHardState | "none", term: number, holder: string): string | undefined {
  const known = state === "none" ? 0 : state.term;
  if (known >= term) return undefined;
  const what = state === "none" ? "it is missing" : `it is of term ${known}`;
  return `${what}, though ${holder} has an entry of term ${term}`;
}

/** Throws KvorumError if the hard state is older than entries of this term: the node could vote twice. */
export function refuseStaleHardState(
  directory: string,
  state: StoredHardState | "none",
  term: number,
  holder: string,
): void {
  const problem = staleness(state, term, holder);
  if (problem === undefined) return;
  reached("vote-older-than-log-refused");
  throw new KvorumError(
    "ERR",
    `${directory}/${fileName} is inconsistent: ${problem}. ${corruptionHelp(directory)}`,
  );
}

/** Saves term and vote; durable when this resolves. A vote may be sent only after that. */
export function saveHardState(disk: Disk, directory: string, state: StoredHardState): Promise<void> {
  assert(isNumber(state.term) && isNumber(state.commit), "term and commit must be non-negative integers");
  return replaceSmallFile(disk, directory, fileName, { format, ...state });
}

function isValidLostEntries(value: unknown): value is LostEntries | undefined {
  const { term, leaderId = "" } = Object(value) as Record<string, unknown>;
  return value === undefined || (isNumber(term) && typeof leaderId === "string");
}

function isNumber(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}
