/** The heading in the help for options that most clusters do not need. */
export const advancedHeading = "Advanced options:";
