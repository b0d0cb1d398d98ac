/** Returns the path of a script's V8 code cache, which is valid for only one build of Node.js. */
export function codeCachePath(script: string): string {
  return `${script}.${process.version}-${process.platform}-${process.arch}.cache`;
}
