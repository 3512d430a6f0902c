// Runs the tests of Replicated that need only today's package. The argument is the folder testdata.

import "./replicated/backups";
import "./replicated/calls";
import "./replicated/costs";
import "./replicated/deploys";
import "./replicated/faults";
import "./replicated/fields";
import "./replicated/formats";
import "./replicated/operations";
import "./replicated/overlaps";
import "./replicated/recovery";
import "./replicated/replay";
import "./replicated/slow";
import "./replicated/upgrades";
import "./replicated/values";
