/**
 * For messages that advise another disk, but cannot know how the store is run. That section of the manual covers every way.
 * Code that knows the way prints a command instead (core/doctor/disk-advice.ts).
 */
export const ADDING_GUIDE = "see docs/operations/scaling.md#add-a-datanode";
