import { KvClientError } from "../../../src/client/errors.ts";
import type { Engine } from "../../../src/engine/engine.ts";
import { DocumentChecker } from "../../checkers/applications/documents.ts";
import { type Violation, Violations } from "../../checkers/checker.ts";
import { askEngine } from "../ask-engine.ts";
import type { Program, ProgramParts } from "../programs/program.ts";
import type { Team } from "../programs/programs.ts";
import { Application } from "./application.ts";

/** Programs that each change a JSON document by path, and read it back. */
export class DocumentUsers implements Team {
  readonly waitsFor = undefined;
  readonly #documents: DocumentChecker[] = [];
  readonly #violations: Violations = new Violations("documents");

  programOf(i: number, parts: ProgramParts): Program {
    const document = new DocumentChecker(`document${i}`);
    this.#documents.push(document);
    return new DocumentUser(parts, document);
  }

  follow(): void {}

  judge(engine: Engine, isWhole: boolean): void {
    if (!isWhole) return;
    for (const document of this.#documents) {
      const text = askEngine(engine, "JSON.GET", document.key);
      document.saw(typeof text === "string" ? text : null);
      for (const problem of document.problems) this.#violations.add(problem);
    }
  }

  finish(): readonly Violation[] {
    return this.#violations.all;
  }
}

class DocumentUser extends Application {
  readonly #document: DocumentChecker;

  constructor(parts: ProgramParts, document: DocumentChecker) {
    super(parts);
    this.#document = document;
  }

  protected async work(): Promise<void> {
    const document = this.#document;
    await this.pause(this.random.below(300));
    if (this.random.chance(0.3))
      return document.saw((await this.read("JSON.GET", document.key)) as string | null);
    const { words, settle } = document.nextWrite(this.random);
    try {
      await this.write(...words);
      settle(true);
    } catch (error) {
      if (error instanceof KvClientError && error.applied === "no") settle(false);
      throw error;
    }
  }
}
