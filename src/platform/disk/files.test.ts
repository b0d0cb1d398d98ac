import assert from "node:assert/strict";
import { mkdtempSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { systemFiles } from "./files.ts";

const folder = mkdtempSync(join(tmpdir(), "kvorum-files-"));
after(() => rmSync(folder, { recursive: true }));

test("a file is read completely up to the size limit, and rejected above it", () => {
  const path = join(folder, "text");
  writeFileSync(path, "grün");
  assert.equal(systemFiles.readText(path, 5), "grün");
  assert.throws(() => systemFiles.readText(path, 4), {
    message: `cannot read ${path}: it has more than 4 bytes`,
  });
});

test("text files are read in UTF-8 and in UTF-16 with a byte order mark, and rejected otherwise", () => {
  const path = join(folder, "saved");
  const read = (bytes: string | Buffer): string => {
    writeFileSync(path, bytes);
    return systemFiles.readSavedText(path, 100);
  };
  const text = "id: grün\r\n";
  const utf16 = Buffer.from(`\ufeff${text}`, "utf16le");
  for (const bytes of [text, `\ufeff${text}`, utf16, Buffer.from(utf16).swap16()])
    assert.equal(read(bytes), text);
  assert.equal(read(""), "");
  for (const bytes of [Buffer.from(text, "latin1"), utf16.subarray(0, -1)])
    assert.throws(() => read(bytes), {
      message: `cannot read ${path}: it is not valid UTF-8 or UTF-16: save it as UTF-8`,
    });
  assert.throws(() => read(Buffer.from("secret", "utf16le")), /NUL characters.*: save it as UTF-8$/);
});

test("an unreadable file is reported with the reason", () => {
  assert.throws(() => systemFiles.readText(join(folder, "none"), 9), {
    message: /none: there is no such file$/,
  });
  assert.throws(() => systemFiles.readText(folder, 9), { message: /: it is a directory$/ });
  assert.throws(() => systemFiles.appendPrivate(join(folder, "no/file"), ""), {
    name: "KvorumError",
    message: /^cannot write .*: there is no such file$/,
  });
});

test("a file that is created by appending is accessible only to its owner", () => {
  const path = join(folder, "private");
  systemFiles.appendPrivate(path, "a\n");
  assert.equal(statSync(path).mode & 0o777, 0o600);
  systemFiles.appendPrivate(path, "c\n");
  assert.equal(systemFiles.readText(path, 10), "a\nc\n");
});
