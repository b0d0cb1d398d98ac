import { Member, type Task } from "./member.ts";

/** The child process of a member: answers each task with its result, or with the stack trace of an exception. */
const member = new Member();
process.on("message", (task: Task) => {
  try {
    process.send!(member.execute(task));
  } catch (error) {
    const trace = error instanceof Error ? error.stack! : String(error);
    process.send!(
      `exception: ${trace
        .split("\n", 7)
        .map((line) => line.slice(0, 200))
        .join("\n")}`,
    );
  }
});
