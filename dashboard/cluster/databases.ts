import type { UserInfo } from "../../src/http/api.ts";
import { Signal } from "../parts/signal.ts";
import { ask } from "./ask.ts";
import { cluster } from "./cluster.ts";
import { login } from "./login.ts";

const timeoutMs = 2_500;

/** The databases to which ACL rules confine the logged-in user. */
class UserDatabases extends Signal {
  /** In ascending order. Undefined if the user is not confined, or the request has failed. */
  allowed: readonly number[] | undefined;
  /** The credentials to which `allowed` belongs. */
  #credentials: string | undefined;

  start(): void {
    login.listen(() => void this.#load());
    void this.#load();
  }

  get isLoaded(): boolean {
    return this.#credentials === login.credentials;
  }

  /** Returns `db` if the user may use it, and otherwise the next database that it may use, or else the first. */
  nearest(db: number): number {
    return this.allowed?.find((other) => other >= db) ?? this.allowed?.[0] ?? db;
  }

  async #load(): Promise<void> {
    const { credentials } = login;
    if (this.isLoaded) return;
    const user = await ask<UserInfo>(cluster.base, "user", { signal: AbortSignal.timeout(timeoutMs) }).catch(
      () => undefined,
    );
    if (credentials !== login.credentials) return;
    this.allowed = user?.databases;
    this.#credentials = credentials;
    this.changed();
  }
}

export const userDatabases = new UserDatabases();
