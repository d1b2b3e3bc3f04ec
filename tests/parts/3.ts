import { loadPart } from "./load_part.ts";
import { quickFiles } from "./quick_files.ts";

await loadPart(quickFiles, 3);
