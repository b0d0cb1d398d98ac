import type { Arguments } from "../../../protocol/arguments.ts";
import { categoriesOf } from "../../../protocol/commands/categories.ts";
import type { Command } from "../../../protocol/commands/definition.ts";
import { keySpecsOf } from "../../../protocol/commands/keys.ts";
import { type DatabaseFinder, databaseFinderOf } from "../../../protocol/commands/named-databases.ts";
import { commands } from "../../../protocol/commands/table.ts";
import type { LeaseId } from "../leases.ts";
import { leaseIdAt } from "./leased-keys.ts";
import type { AclState } from "./permissions.ts";

/** The databases to which an ACL selector is confined. */
export class AllowedDatabases {
  readonly #numbers: ReadonlySet<number>;
  readonly #state: AclState;

  constructor(numbers: ReadonlySet<number>, state: AclState) {
    this.#numbers = numbers;
    this.#state = state;
  }

  has(db: number): boolean {
    return this.#numbers.has(db);
  }

  /** Whether all keys of a lease are in these databases. */
  hasLease(id: LeaseId): boolean {
    return this.#state.leasedKeys.areWithin(id, this.#numbers);
  }

  /**
   * Returns undefined if a command stays within these databases while `db` is selected. Otherwise returns the
   * index of the argument that names another one, or 0 for the command as a whole.
   */
  check(command: Command, args: Arguments, db: number): number | undefined {
    const { scope, findNamed, leaseAt } = uses[command.id]!;
    const named = findNamed?.(args).find((at) => this.#isForbidden(args.integer(at)));
    if (named !== undefined) return named;
    if (scope === "all" ? !this.#hasAll() : scope === "selected" && !this.has(db)) return 0;
    const lease = leaseAt === undefined ? undefined : leaseIdAt(args, leaseAt);
    return lease === undefined || this.hasLease(lease) ? undefined : 0;
  }

  /** The command itself rejects a database that does not exist. */
  #isForbidden(db: number | bigint | undefined): boolean {
    return db !== undefined && db >= 0 && db < this.#state.settings.databases && !this.has(Number(db));
  }

  #hasAll(): boolean {
    for (let db = 0; db < this.#state.settings.databases; db++) if (!this.has(db)) return false;
    return true;
  }
}

/** Which databases a command uses. */
interface Use {
  readonly scope: NonNullable<Command["usesDatabases"]>;
  readonly findNamed: DatabaseFinder | undefined;
  /** The position of a lease, whose keys may be in any database. */
  readonly leaseAt: number | undefined;
}

/** Returns the databases that a command uses, apart from those that its arguments name. */
function databaseScopeOf(command: Command): Use["scope"] {
  const { usesDatabases, flushes, reaches } = command;
  if (usesDatabases !== undefined) return usesDatabases;
  if (flushes === "all" || reaches === "allKeys") return "all";
  const hasKeys = keySpecsOf(command).some(({ use }) => use !== "not_key");
  const usesData = categoriesOf(command).some((name) => ["keyspace", "read", "write"].includes(name));
  return hasKeys || usesData ? "selected" : "none";
}

function leasePositionOf({ reaches, leaseAt, fullName }: Command): number | undefined {
  return reaches === "readsLease" || reaches === "writesLease" || fullName === "lease|ttl" ? 2 : leaseAt;
}

const uses: readonly Use[] = commands.map((command) => ({
  scope: databaseScopeOf(command),
  findNamed: databaseFinderOf(command),
  leaseAt: leasePositionOf(command),
}));
