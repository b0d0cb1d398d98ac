/**
 * The `node:diagnostics_channel` on which an embedded node announces that `advanceTime` has moved its clock. The job
 * workers of the same process then poll immediately, even those that were between two requests during the jump.
 */
export const timeJumpChannel = "kvorum:server:advance-time";
