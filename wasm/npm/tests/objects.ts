// Runs the tests of `replicate` in one process, whose argument is the folder testdata.

import "./object/alarms";
import "./object/calls";
import "./object/deploys";
import "./object/formats";
import "./object/listeners";
import "./object/operations";
import "./object/storage";
