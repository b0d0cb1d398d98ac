/**
 * What the page and a node say to each other. The page's own sources (../../page) import these types, so both are checked against the
 * same words. Times are in ms since 1970 by the clock of the node that tells them, unless their name says otherwise.
 */

import type { Alarm } from "../base/health.ts";

/** GET /api/overview?since=MS&event=NUMBER: a node, its cluster as it sees it, and what is new since an earlier answer. */
export interface Overview {
  readonly nowMs: number;
  readonly id: string;
  readonly version: string;
  readonly startedMs: number;
  readonly role: "leader" | "follower" | "candidate" | "learner" | "loading";
  /** Why this node cannot take reads and writes; "": it can. */
  readonly trouble: string;
  /** Conditions of this node that need attention. Absent in releases before 0.2.0. */
  readonly alarms?: readonly Alarm[];
  readonly cluster: ClusterFacts;
  readonly figures: Figures;
  readonly samples: readonly Sample[];
  /** The number of the last event. */
  readonly lastEvent: number;
  readonly events: readonly Happening[];
}

export interface ClusterFacts {
  /** "" for a node that belongs to none. */
  readonly id: string;
  readonly term: number;
  /** Undefined while no leader is known. */
  readonly leader?: string;
  /** Voters that have a write on their disks before it is answered. */
  readonly writeQuorum: number;
  readonly readMode: "linearizable" | "quorum" | "stale";
  /** Voters that a read in the mode "quorum" asks. */
  readonly readQuorum: number;
  /** False: everything is in memory only. */
  readonly isDurable: boolean;
  readonly members: readonly MemberFacts[];
}

export interface MemberFacts {
  readonly id: string;
  readonly isVoter: boolean;
  /** HOST:PORT for clients, and for browsers, as far as they are known. */
  readonly client?: string;
  readonly http?: string;
  /** A place is kept for this member, and it has not come yet. */
  readonly isAwaited: boolean;
  /** Whether the answering node has a connection to this member. Absent in releases before 0.2.0. */
  readonly isConnected?: boolean;
  /** The alarms that this member has reported to the answering node. Absent in releases before 0.2.0. */
  readonly alarms?: readonly Alarm[];
  /** The rest is known to the leader alone. */
  readonly link?: "online" | "loading" | "lost";
  readonly silentMs?: number;
  readonly lagEntries?: number;
  readonly lagBytes?: number;
  readonly lagMs?: number;
}

export interface Figures {
  readonly commitIndex: number;
  readonly appliedIndex: number;
  readonly lastIndex: number;
  readonly keys: number;
  /** Memory of the keys and their values. */
  readonly dataBytes: number;
  /** Memory in use, with that of the process and its clients. */
  readonly usedBytes: number;
  /** 0: no limit. */
  readonly usedBytesMax: number;
  readonly clients: number;
  readonly clientsMax: number;
  readonly logBytes: number;
  /** "ok", "none" for a node without a disk, or the code of the error that has stopped all writing. */
  readonly disk: string;
  /** When the last snapshot was finished; 0: never. */
  readonly snapshotMs: number;
}

/** What happened within one second. */
export interface Sample {
  readonly atMs: number;
  /** Commands that were carried out, and those that were answered with an error. */
  readonly commands: number;
  readonly errors: number;
  /** Half of all writes, and 99 of 100, were answered within so many ms; null: there was none. */
  readonly writeMs: number | null;
  readonly slowWriteMs: number | null;
  /** The disk took so many ms for 99 of 100 writes of the log; null: there was none. */
  readonly diskMs: number | null;
}

/** Something that an operator wants to know of afterwards. */
export interface Happening {
  /** Counts what has happened at this node. A happening that goes on gets a new number each time. */
  readonly number: number;
  /** Names what happened: members that tell of one event give it one key. */
  readonly key: string;
  readonly atMs: number;
  readonly kind: "leader" | "member" | "snapshot" | "disk" | "refusal" | "node";
  readonly grade: "good" | "plain" | "bad";
  readonly text: string;
}

/** A word of a command, or a text in a reply. Bytes that are no UTF-8 are in base64. */
export type Text = string | { readonly base64: string };

/** POST /api/commands: carries out commands one after the other, with the rights of the user who is logged in. */
export interface CommandsRequest {
  readonly db?: number;
  readonly commands: readonly (readonly Text[])[];
}

export interface CommandsAnswer {
  readonly replies: readonly Value[];
}

/** A reply of RESP3 in JSON. Sets are arrays, and integers beyond 2^53 are decimal texts. */
export type Value =
  | null
  | boolean
  | number
  | Text
  | readonly Value[]
  | { readonly pairs: readonly (readonly [Value, Value])[] }
  | { readonly error: string };

/**
 * POST /api/follow takes a CommandsRequest, too. The answer has a line of JSON for each reply, and for each message that is pushed later,
 * until the page closes the connection.
 */
export type FollowLine = { readonly reply: Value } | { readonly push: readonly Value[] };

/** The answer to whatever was refused. */
export interface Refusal {
  readonly error: string;
  /** A name and a password would help. */
  readonly needsLogin: boolean;
}
