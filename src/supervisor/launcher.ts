import type { RuntimeAccess } from "../server/access/port-access.ts";
import type { MemoryShare } from "../server/memory/container.ts";
import type { MemberRole } from "./member-config.ts";

/** Starts a process that runs a `NodeRunner` with the machine's settings. It must stop when the supervisor exits. */
export type Launcher = (launch: Launch) => Child;

export interface Launch {
  readonly id: string;
  readonly role: MemberRole;
  /** False if the process replaces one that has exited. */
  readonly isFirstStart: boolean;
  readonly onReady: () => void;
  /** Called with the current access settings of a member of shard 0. */
  readonly onAccess: (access: RuntimeAccess) => void;
}

/** The process of a member. Its methods do nothing once it has exited. */
export interface Child {
  readonly pid: number;
  readonly ended: Promise<ChildExit>;
  signal(name: "SIGTERM" | "SIGKILL"): void;
  /** Tells the member its new share of the container's memory. */
  resize(share: MemoryShare): void;
}

export interface ChildExit {
  /** The exit code, signal or spawn error as text. Undefined after a clean exit. */
  readonly problem: string | undefined;
  /** The exit code; absent after a signal or a spawn error. */
  readonly code?: number | undefined;
  /** The last error that the process has printed. */
  readonly error?: string | undefined;
}
