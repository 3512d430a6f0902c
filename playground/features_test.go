package playground_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// quickTests names, for each feature of the page, a browser test that `make test-full` must run.
var quickTests = map[string]string{
	"Play":              "TestHomePageRunsAClusterWhoseLeaderStopsOnClick",
	"Play's challenges": "TestDisksThatLoseDataOnRestartLetTwoValuesBeChosen",
	"Play's steps":      "TestNewcomerBreaksTheClusterWithinAMinuteOnALaptop",
	"Play's disks":      "TestDamagedServerShowsItsLostEntriesUntilItHasCopies",
	"Play's links":      "TestSharedLinkOpensTheSameRunAtTheSameMoment",
	"rewinding Play":    "TestActionAfterRewindingForksTheRunAndTheBackButtonUndoesIt",
	"Play's messages":   "TestMessageCanBeDelayedAndDropped",
	"Play's network":    "TestUserCanCutALinkPartitionTheNetworkAndHealIt",
	"Play's members":    "TestServerCanBeAddedAndRemoved",
	"Play's menu":       "TestServerMenuCanShowStateForceATimeoutAndSendAWrite",

	"lessons":         "TestEveryLessonCanBeCompletedByClickingHighlightedElements",
	"article":         "TestTouchedFigureRunsInPlaceAndCanBeChangedAndShared",
	"ballot exercise": "TestBallotExerciseCountsAsPassedOnlyWithoutMistakes",
	"lesson puzzles":  "TestPuzzleIsSolvedOnlyByTheRightNode",
	"lesson contents": "TestContentsLeadToThePagesOfTheCourseAndToTheOptionalPaths",
	"lesson editor":   "TestTeacherWritesALessonAndSendsItAsALink",
	"presenting":      "TestPresentationRemoteStepsForwardAndBackThroughALesson",
	"saved pages":     "TestSavedPageOpensOfflineAndSavesItselfAgain",
	"trace's account": "TestTraceOpensWithItsAccountAtTheLastIncident",
	"timeline":        "TestTraceOpensOnItsTimelineAndABandShowsItsMessages",
	"embedding":       "TestIframeOpensInPresentationMode",
	"game":            "TestGameLevelCanBePlayedByTappingTheClusterView",
	"library search":  "TestEnterKeyOpensTheBestMatchOfALibrarySearch",

	"playback":            "TestPlayingReachesTheEndAndStops",
	"state table":         "TestStateTablesShowPaxosVariablesBeforeAndAfterARun",
	"ballot table":        "TestBallotTableShowsBothValuesOfAReusedBallot",
	"typed votes":         "TestTypedVotesGetARunThatCanBeContinued",
	"event list":          "TestEventTableListsEveryEvent",
	"overview strip":      "TestOverviewStripShowsTheWholeRun",
	"notations":           "TestWorkbenchDefaultsToThePaxosNotationOfTheLessons",
	"message faults":      "TestDroppingAMessageUpdatesTheScenarioAndItsLink",
	"partitions and undo": "TestInjectedNetworkFaultsAreAddedToTheScenarioText",
	"adding nodes":        "TestNodesAreAddedAndHiddenWithTheMouse",
	"scenario editor":     "TestEditorRerunsOnEditAndMarksErrorLines",
	"completion":          "TestEditorOffersOnlyValidCompletions",
	"templates":           "TestReferencePanelFindsAndInsertsStatements",
	"comparison":          "TestComparisonViewAppliesScenarioEditsToBothRuns",
	"exhaustive search":   "TestModelCheckResultIsShownWithItsBounds",
	"counterexamples":     "TestCounterexampleOpensForPlaybackAndTheBackButtonLeavesIt",
	"Can this go wrong?":  "TestViolationSearchButtonReportsAViolationInTheCurrentRun",
	"form of settings":    "TestNewUserFindsAndSharesSafeAndUnsafeQuorumsWithoutTyping",
	"Why?":                "TestViolationExplanationListsAnEarlierVoteAndTheWholeQuorum",

	"shared links":      "TestSharedScenarioOpensAsAPageToReadAndLeadsToTheWorkbench",
	"changing a run":    "TestRecipientOfAPreventedBugIsToldWhatChanged",
	"broken rules":      "TestCounterexampleOfARuleIsFourClicksFromALinkAndCanBeContinued",
	"skipping phase 1":  "TestSkippingPhase1IsShownAtOnceAndTheVisitorsRunIsKept",
	"New run":           "TestNewRunNeedsAtMostEightClicksForABallotAndItsLink",
	"a log by hand":     "TestZooKeepersCounterexampleIsBuiltWithTheMouse",
	"partial delivery":  "TestButtonsStayInPlaceWhileABroadcastIsDelivered",
	"exercises":         "TestExerciseIsSolvedFromAFileAndTheCommandAcceptsTheSavedAnswer",
	"Learn's exercises": "TestLearnOffersTheExercisesOfTheGuideAndLeadsFromOneToTheNext",
	"failed runs":       "TestSharedRunNamesEveryExpectationThatItFails",
	"navigation":        "TestBestPartsAreOneClickFromTheFirstScreen",
	"browser history":   "TestBackButtonReturnsToThePreviousRun",
	"My runs":           "TestSavedRunsListKeepsAnEditedRunAcrossVisits",
	"copying a link":    "TestSharedLinkUsesThePublicURL",
	"damaged links":     "TestDamagedLinkIsRefusedWithItsReason",
	"opening files":     "TestDragAndDropOpensScenariosAndTracesAndRefusesOtherFiles",
	"export":            "TestRunIsExportedInEachFormat",
	"clips":             "TestAnimationExportOnAPhoneIncludesCaptions",
	"first picture":     "TestFirstPictureNeedsUnder100KBAndEqualsTheCoresFirstFrame",
	"About":             "TestAboutPrintsNoAddressThatItWasNotGiven",
	"offline use":       "TestPlayScreenWorksOfflineAfterTheFirstVisit",
	"phones":            "TestPlayScreenKeepsClusterCaptionAndActionsVisibleOnAPhone",
	"keyboard":          "TestPlayScreenWorksByKeyboardAndWithReducedMotion",

	"real cluster":  "TestClickKillsTheLeaderProcessAndASecondClickRestartsIt",
	"real election": "TestKilledLeadersElectionIsOneClickAwayAndCanBeSent",
	"key form":      "TestKeyFormReadsAndWritesKeysOfARealCluster",
}

func TestEveryFeatureHasABrowserTestThatRunsByDefault(t *testing.T) {
	files, err := filepath.Glob("tests/*_test.go")
	require.NoError(t, err)
	var source strings.Builder
	for _, file := range files {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		source.Write(text)
	}
	for feature, test := range quickTests {
		_, rest, found := strings.Cut(source.String(), "\nfunc "+test+"(")
		body, _, _ := strings.Cut(rest, "\n}\n")
		assert.True(t, found, "%s: %s does not exist", feature, test)
		assert.False(t, strings.Contains(body, "testenv.Soak("),
			"%s: %s runs only in the soak", feature, test)
	}
}
