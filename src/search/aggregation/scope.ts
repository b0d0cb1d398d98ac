import { SearchError } from "../errors.ts";
import { keyIdentifier, type Location } from "../query.ts";
import type { Schema } from "../schema.ts";
import type { QueryContext } from "../syntax/context.ts";
import { shown } from "../syntax/errors.ts";
import { SearchPaths } from "../syntax/paths.ts";
import type { Names } from "./expressions.ts";
import type { Source, Step } from "./pipeline.ts";
import { type Column, matchSlots } from "./rows.ts";

/** What the properties of the first stage are loaded from. */
export interface Documents {
  readonly schema: Schema;
  readonly query: QueryContext;
}

/**
 * The properties of one stage while it is parsed. A property is loaded just before the first step that needs it, so
 * the rows that FILTER or LIMIT drops earlier never open their documents.
 */
export class RowScope implements Names {
  /** The steps so far. The scope adds those that load. */
  readonly steps: Step[] = [];
  /** The number of slots so far. No slot is written twice, so the order of rows can depend on any of them. */
  width: number;
  readonly #documents: Documents | undefined;
  readonly #slots = new Map<string, number>();
  /** The fields that steps have used after `LOAD *`. They are no columns, because the reply has their original text. */
  readonly #hashFields = new Map<string, number>();
  /** The sources of the slots that no step has needed yet. */
  readonly #unloaded = new Map<number, Source>();
  readonly #paths = new SearchPaths();
  #hashSlot: number | undefined;
  #matchedTermsSlot: number | undefined;

  /** Without `documents`, the rows are groups. */
  constructor(documents?: Documents, addsScores: boolean = false) {
    this.#documents = documents;
    this.width = documents === undefined ? 0 : matchSlots.distance + 1;
    if (addsScores) this.#slots.set("__score", matchSlots.score);
    for (const [name, distance] of documents?.query.distances ?? [])
      this.#slots.set(name, this.#reserve({ kind: "distance", distance }));
  }

  has(name: string): boolean {
    return this.#slots.has(name);
  }

  /** Adds a computed property, which replaces one of the same name. Returns its slot. */
  define(name: string): number {
    this.#slots.set(name, this.width);
    return this.width++;
  }

  /** Adds a property of LOAD, unless its name is taken. */
  load(identifier: string, name: string): void {
    const documents = this.#requireDocuments("LOAD");
    if (!this.has(name)) this.#slots.set(name, this.#reserve(this.#sourceOf(documents, identifier)));
  }

  loadAll(): void {
    if (this.#requireDocuments("LOAD").schema.keyType === "JSON") this.load("$", "$");
    else this.#hashSlot ??= this.#reserve({ kind: "hash" });
  }

  slotOf(name: string): number {
    let slot = this.#slots.get(name) ?? this.#hashFields.get(name);
    if (slot === undefined) {
      slot = this.#reserve(this.#implicitSourceOf(name));
      (this.#hashSlot === undefined || name === keyIdentifier ? this.#slots : this.#hashFields).set(
        name,
        slot,
      );
    }
    return this.#loaded(slot);
  }

  slotOfMatchedTerms(): number {
    this.#requireDocuments("matched_terms");
    this.#matchedTermsSlot ??= this.#reserve({ kind: "matchedTerms" });
    return this.#loaded(this.#matchedTermsSlot);
  }

  /** Loads all properties, and returns them in the order of their first mention. */
  columns(): Column[] {
    const columns: Column[] = [...this.#slots].map(([name, slot]) => ({ name, slot: this.#loaded(slot) }));
    if (this.#hashSlot !== undefined) columns.push({ name: undefined, slot: this.#loaded(this.#hashSlot) });
    return columns;
  }

  #sourceOf({ schema, query }: Documents, identifier: string): Source {
    if (identifier === keyIdentifier) return { kind: "key" };
    const property = query.property(identifier);
    if (property !== undefined && "vector" in property) return { kind: "distance", distance: property };
    if (property?.type === "NUMERIC" && schema.keyType === "HASH") return { kind: "index", field: property };
    const isPath = schema.keyType === "JSON" && identifier.startsWith("$");
    const location: Location = property ?? {
      identifier,
      path: isPath ? this.#paths.parse(identifier) : undefined,
    };
    return { kind: "document", location };
  }

  /** Returns the source of a property that LOAD has not named. As in Redis, a SORTABLE field then has its sort value. */
  #implicitSourceOf(name: string): Source {
    const documents = this.#documents;
    const field = documents?.query.property(name);
    const loadsHash = this.#hashSlot !== undefined;
    if (documents === undefined || (field === undefined && name !== keyIdentifier && !loadsHash))
      throw new SearchError(
        `Property \`${shown(name)}\` not loaded nor in ${documents ? "schema" : "pipeline"}`,
      );
    const hasSortValue =
      field !== undefined && "type" in field && field.isSortable && sortedTypes.has(field.type);
    return hasSortValue && !loadsHash ? { kind: "index", field } : this.#sourceOf(documents, name);
  }

  #requireDocuments(feature: string): Documents {
    if (this.#documents === undefined)
      throw new SearchError(
        `${feature} cannot follow GROUPBY, because a group has no document: move it forward`,
      );
    return this.#documents;
  }

  #reserve(source: Source): number {
    this.#unloaded.set(this.width, source);
    return this.width++;
  }

  #loaded(slot: number): number {
    const source = this.#unloaded.get(slot);
    if (source !== undefined) this.steps.push({ kind: "load", slot, source });
    this.#unloaded.delete(slot);
    return slot;
  }
}

const sortedTypes: ReadonlySet<string> = new Set(["TEXT", "TAG", "NUMERIC"]);
