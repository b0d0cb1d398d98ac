import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { after, before, describe, test } from "node:test";
import { requireRight } from "../support/programs.ts";
import { type RedisServer, startRedisFrom } from "../support/redis-server.ts";
import { LiveServer } from "../support/server/live-server.ts";
import {
  claimCommands,
  claimQuestions,
  countCommands,
  counterCommands,
  countQuestions,
  stringCommands,
  stringQuestions,
} from "./recent-commands.ts";
import { compareWithRedis8 } from "./redis-8.ts";
import {
  deletionCommands,
  deletionQuestions,
  fieldCommands,
  fieldQuestions,
  lastIdCommands,
} from "./redis-8-commands.ts";

const program = process.env.KVORUM_TESTS_REDIS_8 ?? "";
/** Debian has no such package, so the program may legitimately be missing. */
const redis8 = requireRight(
  existsSync(program),
  "compare with Redis 8.8 unless KVORUM_TESTS_REDIS_8 is the path of its redis-server",
  "src/engine has tests of its commands",
);

const families = {
  "fields that expire": { makers: fieldCommands, questions: fieldQuestions },
  "XDELEX and XACKDEL": { makers: deletionCommands, questions: deletionQuestions },
  XSETID: { makers: lastIdCommands, questions: deletionQuestions },
  "MSETEX, digests and BITOP": { makers: stringCommands, questions: stringQuestions },
  INCREX: { makers: counterCommands, questions: stringQuestions },
  "AGGREGATE COUNT": { makers: countCommands, questions: countQuestions },
  "XNACK and XREADGROUP CLAIM": { makers: claimCommands, questions: claimQuestions },
};
/** The seeds are fixed, since Redis 8.6.2 itself crashes on some commands. */
const seeds = 8;

describe("commands that Redis 7.0 lacks have the replies, effects and events of Redis 8.8", redis8, () => {
  let reference: RedisServer;
  let subject: LiveServer;
  before(async () => {
    [reference, subject] = await Promise.all([startRedisFrom(program), LiveServer.start()]);
  });
  after(() => Promise.all([reference[Symbol.asyncDispose](), subject[Symbol.asyncDispose]()]));

  for (const [name, family] of Object.entries(families)) {
    test(name, async () => {
      for (let seed = 1; seed <= seeds; seed++) {
        const difference = await compareWithRedis8(reference.port, subject.port, family, seed);
        if (difference !== undefined) assert.fail(`seed ${seed}\n${difference}`);
      }
    });
  }
});
