import type { Schema } from "../../search/schema.ts";

/** The replicated part of an index. Its strings have one character per byte. */
export interface IndexDefinition {
  readonly name: string;
  /** The arguments of FT.CREATE after the name, with the fields that FT.ALTER has added. */
  readonly words: readonly string[];
  /** The revision that created or altered the index, which distinguishes it from an earlier one of the same name. */
  readonly revision: number;
  readonly schema: Schema;
}

/** What the content of the indexes reads of their definitions. */
export interface DefinitionSource {
  readonly size: number;
  /** In the order of their names. */
  readonly all: readonly IndexDefinition[];
  readonly heapBytes: number;
  /** The names whose definitions may have changed. `Indexes` empties it. */
  readonly changed: Set<string>;
  find(name: string): IndexDefinition | undefined;
  /** Like `find`, but also accepts an alias. */
  resolve(name: string): IndexDefinition | undefined;
}
