package play

import _ "github.com/synodlab/synod/.ci/testenv" // hides the settings of the shell
