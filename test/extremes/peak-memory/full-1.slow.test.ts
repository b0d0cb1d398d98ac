import { testFullMember } from "./loads.ts";

testFullMember(0);
